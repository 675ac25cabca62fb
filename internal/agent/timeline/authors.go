package timeline

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

// spansMax bounds the spans. They are needed until their writes are recorded, which takes a fraction of a second.
const spansMax = 16_384

// span is consecutive writes of this node that one token has made.
type span struct {
	epoch, first, end uint64
	accessor          string
}

// authors knows which token has made the latest writes of this node. The node's loop takes its lock.
type authors struct {
	mu    sync.Mutex
	spans []span // in the order of their writes
}

// Author returns the [kv.Options] Author for the writes of a token.
func (t *Timeline) Author(accessor string) kv.Author { return author{&t.authors, accessor} }

type author struct {
	*authors
	accessor string
}

// Begin implements [kv.Author].
func (a author) Begin(epoch, next uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n := len(a.spans); n > 0 {
		if last := &a.spans[n-1]; last.accessor == a.accessor && last.epoch == epoch && last.end == next {
			last.end = math.MaxUint64
			return
		}
	}
	if len(a.spans) == spansMax {
		a.spans = slices.Delete(a.spans, 0, spansMax/2)
	}
	a.spans = append(a.spans, span{epoch, next, math.MaxUint64, a.accessor})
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

// of returns the accessor of the token that has made a write of this node; empty if that is not known.
func (a *authors) of(write hearsay.Dot) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	i, found := slices.BinarySearchFunc(a.spans, write, func(s span, d hearsay.Dot) int {
		if s.epoch == d.Epoch && s.first <= d.Seq && d.Seq < s.end {
			return 0
		}
		return cmp.Or(cmp.Compare(s.epoch, d.Epoch), cmp.Compare(s.first, d.Seq))
	})
	if !found {
		return ""
	}
	return a.spans[i].accessor
}
