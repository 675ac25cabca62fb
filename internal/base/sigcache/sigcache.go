// Package sigcache remembers good Ed25519 signatures. Gossip delivers the same record many times, and checking a
// signature again costs a hundred times what it takes to find it in a cache.
//
// The nodes of a process normally share one cache, in package seal. That saves tests and the demo most of their
// checks, but it would flatter a benchmark, which therefore calls [Separate].
package sigcache

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
)

const (
	// slotsMax is enough for the records of a few thousand members beside their
	// facts. That is 64 KiB of pointers, and 32 B more for each that is in use.
	slotsMax = 8192
	ways     = 4 // slots in a set
)

// sum is the hash of all that went into a successful check.
type sum [sha256.Size]byte

// Cache holds the sums of good signatures. The zero value is empty, and it is safe for concurrent use.
//
// A sum may be in any slot of its set. The table doubles when a set is full, so its size follows its use. At its
// largest size, a new sum displaces another. An attacker can push entries out, which only makes us check again: only good
// signatures are ever stored.
type Cache struct {
	mu    sync.Mutex // not held during a check
	slots []*sum     // its length is 0 or a power of two
}

// Verify is [ed25519.Verify], but does not check a signature again that is in the cache. The key must
// have its proper length.
func (c *Cache) Verify(pub ed25519.PublicKey, msg, sig []byte) bool {
	if len(sig) != ed25519.SignatureSize {
		return false
	}
	h := sha256.New() // key and signature have fixed lengths, so the parts cannot shift
	h.Write(pub)
	h.Write(sig)
	h.Write(msg)
	var s sum
	h.Sum(s[:0])
	if c.has(s) {
		return true
	}
	if !ed25519.Verify(pub, msg, sig) {
		return false
	}
	c.add(s)
	return true
}

// Len returns the number of signatures in the cache.
func (c *Cache) Len() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, known := range c.slots {
		if known != nil {
			n++
		}
	}
	return n
}

func (c *Cache) has(s sum) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.setOf(&s), func(known *sum) bool { return known != nil && *known == s })
}

func (c *Cache) add(s sum) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.place(&s) {
		if len(c.slots) == slotsMax {
			c.setOf(&s)[s[2]%ways] = &s
			return
		}
		c.grow()
	}
}

// setOf returns the slots in which a sum may be.
func (c *Cache) setOf(s *sum) []*sum {
	if len(c.slots) == 0 {
		return nil
	}
	return c.slots[int(binary.BigEndian.Uint16(s[:]))*ways%len(c.slots):][:ways]
}

// place stores a sum unless its set is full, and reports whether the set now has it.
func (c *Cache) place(s *sum) bool {
	set := c.setOf(s)
	for i, known := range set {
		if known == nil || *known == *s { // several goroutines may have checked one signature
			set[i] = s
			return true
		}
	}
	return false
}

// grow doubles the table. Each set splits in two, so all sums find a slot.
func (c *Cache) grow() {
	old := c.slots
	c.slots = make([]*sum, max(ways, 2*len(old)))
	for _, s := range old {
		if s != nil {
			c.place(s)
		}
	}
}

var separate atomic.Bool

// Separate gives a cache of its own to each node that this process starts from now on. It applies to the whole
// process, because some benchmarks start their nodes through other people's programs.
func Separate() { separate.Store(true) }

// Share undoes [Separate] for the nodes that start from now on.
func Share() { separate.Store(false) }

// ForNode returns the cache of a new node, or nil if the node shares that of the process.
func ForNode() *Cache {
	if !separate.Load() {
		return nil
	}
	return new(Cache)
}
