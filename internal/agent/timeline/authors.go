package timeline

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

// spansMax bounds the spans. They are needed until their writes are recorded, which takes a fraction of a second.
const spansMax = 16_384

// span is consecutive writes of this node that one token has made.
type span struct {
	epoch, first, end uint64
	signature
}

// signature says who has made a write of this node. It is zero if that is not known.
type signature struct {
	accessor string // of the token
	request  uint64 // tells the requests that delete keys apart; 0 for others
}

// authors knows which token has made the latest writes of this node. The node's loop takes its lock.
type authors struct {
	mu    sync.Mutex
	spans []span // in the order of their writes

	requests atomic.Uint64
}

// Author returns the [kv.Options] Author for the writes of a token.
func (t *Timeline) Author(accessor string) kv.Author {
	return author{&t.authors, signature{accessor: accessor}}
}

// Deleter is [Timeline.Author] for one request that deletes keys, which [Timeline.Deleted] then returns together. The
// accessor may be empty.
func (t *Timeline) Deleter(accessor string) kv.Author {
	return author{&t.authors, signature{accessor, t.authors.requests.Add(1)}}
}

type author struct {
	*authors
	signature
}

// Begin implements [kv.Author].
func (a author) Begin(epoch, next uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n := len(a.spans); n > 0 {
		if last := &a.spans[n-1]; last.signature == a.signature && last.epoch == epoch && last.end == next {
			last.end = math.MaxUint64
			return
		}
	}
	if len(a.spans) == spansMax {
		a.spans = slices.Delete(a.spans, 0, spansMax/2)
	}
	a.spans = append(a.spans, span{epoch, next, math.MaxUint64, a.signature})
}

// End implements [kv.Author].
func (a author) End(next uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := &a.spans[len(a.spans)-1]
	last.end = next
	if last.end <= last.first { // nothing was written
		a.spans = a.spans[:len(a.spans)-1]
	}
}

// of returns who has made a write of this node.
func (a *authors) of(write hearsay.Dot) signature {
	a.mu.Lock()
	defer a.mu.Unlock()
	i, found := slices.BinarySearchFunc(a.spans, write, func(s span, d hearsay.Dot) int {
		if s.epoch == d.Epoch && s.first <= d.Seq && d.Seq < s.end {
			return 0
		}
		return cmp.Or(cmp.Compare(s.epoch, d.Epoch), cmp.Compare(s.first, d.Seq))
	})
	if !found {
		return signature{}
	}
	return a.spans[i].signature
}
