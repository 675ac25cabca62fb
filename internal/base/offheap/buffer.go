// Package offheap keeps bytes outside Go's heap. The garbage collector lets the heap grow to twice what is in use, so data that makes up
// most of a process would otherwise need twice its size.
//
// A [Buffer] consists of pages of one size, which all buffers of the process take from one pool. Any free page thus fits any buffer, and
// memory does not fragment. The pool maps large chunks, and gives the memory of free pages back to the system.
//
// Two rules keep a mistake of a caller from crashing the program. No slice of a page leaves this package, since all methods copy.
// And a chunk is never unmapped: its free pages take only addresses.
//
// Pages are ordinary slices where the system maps no memory. They are also if the program has given Go a memory limit, because that
// limit would not count mapped pages.
//
// Sources: the allocators of VictoriaMetrics' fastcache and of Pebble's block cache.
package offheap

import (
	"encoding/binary"
	"runtime"
	"slices"
	"strings"
)

// Buffer is an array of bytes that can grow and shrink. The zero value is empty. An access beyond its length may panic, as for a slice.
//
// A buffer must not be copied, other than to move it. Several goroutines may read or clone it while none changes it. A buffer and its
// clones are independent of each other.
type Buffer struct {
	length int
	// small has the bytes until they need a second page, so that a small buffer takes only its length.
	small []byte
	// pages has the bytes from then on. It changes only under the lock of the pool.
	pages []page
	// lease is set while there are pages.
	lease *lease
}

// lease gives the pages of a buffer back if that is dropped without a call of [Buffer.Free].
type lease struct {
	pages   *[]page // equal to those of the buffer
	cleanup runtime.Cleanup
}

// Len returns the number of bytes.
func (b *Buffer) Len() int { return b.length }

// Resize changes the length. The bytes that it adds have unspecified values.
func (b *Buffer) Resize(length int) {
	needed := (length + pageBytes - 1) / pageBytes
	switch {
	case length == 0:
		b.Free()
	case b.lease == nil && needed == 1:
		b.small = slices.Grow(b.small, max(0, length-len(b.small)))[:length]
	case needed != len(b.pages):
		b.setPages(needed)
	}
	b.length = length
}

func (b *Buffer) setPages(count int) {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	for len(b.pages) < count {
		b.pages = append(b.pages, pool.take())
	}
	for _, p := range b.pages[count:] {
		pool.release(p)
	}
	clear(b.pages[count:])
	b.pages = b.pages[:count]
	if b.small != nil {
		copy(b.pages[0].bytes[:], b.small)
		b.small = nil
	}
	b.renewLease()
}

// renewLease makes the lease cover the present pages. The caller holds the lock of the pool.
func (b *Buffer) renewLease() {
	if b.lease == nil {
		b.lease = &lease{pages: new([]page)}
		b.lease.cleanup = runtime.AddCleanup(b.lease, pool.reclaim, b.lease.pages)
	}
	*b.lease.pages = b.pages
}

// Free empties the buffer. Without it, the pages return to the pool only after a garbage collection, and nothing starts one on their account.
func (b *Buffer) Free() {
	if b.lease != nil {
		b.lease.cleanup.Stop()
		b.setPages(0)
	}
	*b = Buffer{}
}

// Clone returns a buffer with the same bytes. The two share each page until one of them writes to it.
func (b *Buffer) Clone() Buffer {
	clone := Buffer{length: b.length, small: slices.Clone(b.small), pages: slices.Clone(b.pages)}
	if b.lease == nil {
		return clone
	}
	for _, p := range clone.pages {
		p.users.Add(1)
	}
	runtime.KeepAlive(b)
	pool.mu.Lock()
	defer pool.mu.Unlock()
	clone.renewLease()
	return clone
}

// readable returns the bytes from an offset to the end of its page. The caller must keep the buffer alive while it uses them.
func (b *Buffer) readable(at int) []byte {
	if b.lease == nil {
		return b.small[at:]
	}
	return b.pages[uint(at)/pageBytes].bytes[uint(at)%pageBytes:]
}

// writable is like readable, but first copies the page if a clone shares it.
func (b *Buffer) writable(at int) []byte {
	if b.lease == nil {
		return b.small[at:]
	}
	p := &b.pages[uint(at)/pageBytes]
	if p.users.Load() > 1 {
		pool.unshare(p)
	}
	return p.bytes[uint(at)%pageBytes:]
}

// head returns the first bytes of a part, and at most a number of them. There must be some, or a loop over the parts would not end.
func head(part []byte, most int) []byte {
	_ = part[0]
	return part[:min(len(part), most)]
}

// Write replaces the bytes at an offset.
func (b *Buffer) Write(at int, text string) {
	for text != "" {
		n := copy(head(b.writable(at), len(text)), text)
		at, text = at+n, text[n:]
	}
	runtime.KeepAlive(b)
}

// Copy replaces the bytes at an offset by some of another buffer.
func (b *Buffer) Copy(at int, source *Buffer, from, length int) {
	for length > 0 {
		n := copy(head(b.writable(at), length), head(source.readable(from), length))
		at, from, length = at+n, from+n, length-n
	}
	runtime.KeepAlive(b)
	runtime.KeepAlive(source)
}

// Text returns a copy of some bytes.
func (b *Buffer) Text(at, length int) string {
	var text strings.Builder
	text.Grow(length)
	for text.Len() < length {
		text.Write(head(b.readable(at+text.Len()), length-text.Len()))
	}
	runtime.KeepAlive(b)
	return text.String()
}

// Compare is [strings.Compare] for some bytes of the buffer and a text.
func (b *Buffer) Compare(at, length int, text string) int {
	defer runtime.KeepAlive(b)
	for length > 0 {
		part := head(b.readable(at), length)
		other := text[:min(len(part), len(text))]
		if string(part) != other {
			if string(part) < other {
				return -1
			}
			return 1
		}
		at, length, text = at+len(part), length-len(part), text[len(part):]
	}
	if text != "" {
		return -1
	}
	return 0
}

// Uvarint reads a varint, and also returns the offset behind it.
func (b *Buffer) Uvarint(at int) (n uint64, end int) {
	for shift := 0; ; shift += 7 {
		digit := b.readable(at)[0]
		at++
		n |= uint64(digit&0x7f) << shift
		if digit < 0x80 {
			runtime.KeepAlive(b)
			return n, at
		}
	}
}

// Uint32 reads a number at a multiple of 4.
func (b *Buffer) Uint32(at int) uint32 {
	n := binary.LittleEndian.Uint32(b.readable(at))
	runtime.KeepAlive(b)
	return n
}

// PutUint32 writes a number at a multiple of 4.
func (b *Buffer) PutUint32(at int, n uint32) {
	binary.LittleEndian.PutUint32(b.writable(at), n)
	runtime.KeepAlive(b)
}

// Uint64 reads a number at a multiple of 8.
func (b *Buffer) Uint64(at int) uint64 {
	n := binary.LittleEndian.Uint64(b.readable(at))
	runtime.KeepAlive(b)
	return n
}

// PutUint64 writes a number at a multiple of 8.
func (b *Buffer) PutUint64(at int, n uint64) {
	binary.LittleEndian.PutUint64(b.writable(at), n)
	runtime.KeepAlive(b)
}
