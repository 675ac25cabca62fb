// Package reassembly joins the chunks of a large message.
package reassembly

import "github.com/hearsay-gossip/hearsay/internal/wire"

// Buffer collects chunks that may arrive in any order, and more than once. It allocates the whole content at the
// start. A chunk never changes once it is stored, so it can be forwarded without a copy while others are missing.
type Buffer struct {
	content []byte
	got     []bool // whether each chunk has come
	left    int    // number of missing chunks
}

// New returns a content of which no chunk has come. The caller has checked the size.
func New(size int) Buffer {
	n := wire.Chunks(size)
	return Buffer{content: make([]byte, size), got: make([]bool, n), left: n}
}

// Put adds a chunk. It returns false if that had come before.
func (c *Buffer) Put(i int, body []byte) bool {
	if c.got[i] {
		return false
	}
	c.got[i] = true
	c.left--
	copy(c.content[i*wire.ChunkSize:], body)
	return true
}

// Has reports whether a chunk has arrived.
func (c *Buffer) Has(i int) bool { return c.got[i] }

// Complete reports whether all chunks have arrived.
func (c *Buffer) Complete() bool { return c.left == 0 }

// Content returns the content, with zeros in place of the missing chunks. The caller must not change it.
func (c *Buffer) Content() []byte { return c.content }

// AppendMissing appends the first missing chunks to b, encoded as the runs of a [wire.Pull]. It also returns how many
// chunks the runs contain, which is at most limit.
func (c *Buffer) AppendMissing(b []byte, limit int) (runs []byte, count int) {
	last := uint64(0)
	for i := 0; i < len(c.got) && count < limit; i++ {
		if c.got[i] {
			continue
		}
		end := i
		for end < len(c.got) && !c.got[end] && count < limit {
			end++
			count++
		}
		run := wire.Run{After: uint64(i), To: uint64(end)}
		b, last = wire.AppendRun(b, last, run), run.To
		i = end
	}
	return b, count
}
