package offheap

import (
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/internal/base/memlimit"
)

const (
	// pageBytes is the smallest page of any system. A buffer wastes half a page on average, and a map has hundreds of buffers.
	pageBytes = 4 << 10
	// chunkPages makes chunks of 8 MiB, so that 500 GiB stay within Linux's default of 65,530 mappings. A page that was never
	// written takes no memory.
	chunkPages = 2048
	// spareMax is how many free pages keep their memory, which is 4 MiB. Giving a page back and getting it again costs far more than
	// filling it, and a buffer that replaces another needs about as many pages as that one frees.
	spareMax = 1024
)

// page is a buffer's reference to one page.
type page struct {
	bytes *[pageBytes]byte
	*state
}

// state is what all users of a page share.
type state struct {
	users  atomic.Int32
	number int32 // counts the pages of all chunks, or is onHeap
	isIdle bool  // the page is free, and no spare
}

const onHeap = -1

type chunk struct {
	memory []byte
	states [chunkPages]state
}

// pagePool has the mapped pages. Each of them is in use, a spare or idle.
type pagePool struct {
	mu     sync.Mutex
	chunks []*chunk
	spares []int32 // free pages that still take memory
	idle   []int32 // free pages that take none
	// resident is the number of pages that are in use or spares.
	resident atomic.Int64
}

var pool = new(pagePool)

// Bytes returns the memory that all buffers of the process take outside Go's heap.
func Bytes() int64 { return pool.resident.Load() * pageBytes }

// Trim gives the memory of all free pages back to the system. Otherwise, a few megabytes stay for the next use.
func Trim() {
	pool.mu.Lock()
	defer pool.mu.Unlock()
	pool.trim(0)
}

// take returns a page with one user. Like the following methods, it needs mu.
func (pp *pagePool) take() (p page) {
	switch {
	case len(pp.spares) > 0:
		p = pp.pop(&pp.spares)
	case memlimit.ProgramLimitsGo(), len(pp.idle) == 0 && !pp.grow():
		p = page{new([pageBytes]byte), &state{number: onHeap}}
	default:
		p = pp.pop(&pp.idle)
		p.isIdle = false
		pp.resident.Add(1)
	}
	p.users.Store(1)
	return p
}

func (pp *pagePool) pop(numbers *[]int32) page {
	last := len(*numbers) - 1
	number := (*numbers)[last]
	*numbers = (*numbers)[:last]
	c, i := pp.chunks[number/chunkPages], number%chunkPages
	return page{(*[pageBytes]byte)(c.memory[i*pageBytes:]), &c.states[i]}
}

// grow adds a chunk of idle pages, and reports whether the system has mapped one.
func (pp *pagePool) grow() bool {
	memory, err := mapMemory(chunkPages * pageBytes)
	if err != nil {
		return false
	}
	c, first := &chunk{memory: memory}, int32(len(pp.chunks)*chunkPages)
	pp.chunks = append(pp.chunks, c)
	for i := int32(chunkPages - 1); i >= 0; i-- {
		c.states[i].number, c.states[i].isIdle = first+i, true
		pp.idle = append(pp.idle, first+i)
	}
	return true
}

// release ends one use of a page.
func (pp *pagePool) release(p page) {
	if p.users.Add(-1) > 0 || p.number == onHeap {
		return
	}
	pp.spares = append(pp.spares, p.number)
	if len(pp.spares) > spareMax {
		pp.trim(spareMax / 2)
	}
}

// trim makes all but some spares idle. It takes one system call for each run of neighboring pages.
func (pp *pagePool) trim(kept int) {
	surplus := pp.spares[kept:]
	pp.spares = pp.spares[:kept]
	pp.resident.Add(-int64(len(surplus)))
	slices.Sort(surplus)
	for _, number := range slices.Backward(surplus) { // so that take returns them in ascending order
		pp.chunks[number/chunkPages].states[number%chunkPages].isIdle = true
		pp.idle = append(pp.idle, number)
	}
	for len(surplus) > 0 {
		first, n := int(surplus[0]), 1
		for n < len(surplus) && int(surplus[n]) == first+n && (first+n)%chunkPages != 0 {
			n++
		}
		c := pp.chunks[first/chunkPages]
		if from, to := c.systemPages(first%chunkPages, first%chunkPages+n, os.Getpagesize()/pageBytes); from < to {
			discard(c.memory[from*pageBytes : to*pageBytes])
		}
		surplus = surplus[n:]
	}
}

// systemPages returns the range that can be given back for a range of idle pages. A page of the system consists of a group of ours,
// and can go only if all of them are idle.
func (c *chunk) systemPages(from, to, group int) (_, _ int) {
	isIdle := func(first int) bool {
		for i := range group {
			if !c.states[first+i].isIdle {
				return false
			}
		}
		return true
	}
	from, to = from/group*group, (to+group-1)/group*group
	if !isIdle(from) {
		from += group
	}
	if !isIdle(to - group) {
		to -= group
	}
	return from, to
}

// unshare replaces a buffer's page by a copy of its own. It takes mu itself, as does reclaim.
func (pp *pagePool) unshare(p *page) {
	pp.mu.Lock()
	defer pp.mu.Unlock()
	own := pp.take()
	*own.bytes = *p.bytes
	pp.release(*p)
	*p = own
}

// reclaim releases the mapped pages of a buffer that has become unreachable. The garbage collector sees to the others.
func (pp *pagePool) reclaim(pages *[]page) {
	pp.mu.Lock()
	defer pp.mu.Unlock()
	for _, p := range *pages {
		if p.number != onHeap {
			pp.release(p)
		}
	}
}
