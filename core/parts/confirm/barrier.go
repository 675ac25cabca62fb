package confirm

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Barrier is a read barrier: it waits until readers here see the writes that each live member has made so far. It is
// the reverse of a [Wait], and takes one query. A member of 0.5 or 0.6 names no writes, so it proves only that it is in reach.
type Barrier struct {
	// Then is called once, in this step or a later one. It must not step the machine.
	Then func(passed bool)

	query   uint64
	silent  map[member.NodeID]bool // the live members that have not answered
	unseen  []wire.Vector          // writes that the others have named
	timeout effect.Timer
}

// barrierBounds is how many bounds of a [Wait] a barrier may take. Its failure costs more than a warning.
const barrierBounds = 2

// AddBarrier begins a barrier.
func (t *Tracker) AddBarrier(now member.Time, b *Barrier) {
	q := &t.inquiry
	timeout := min(barrierBounds*bound(q.control.Overall().Mean, 0), confirmWaitMax)
	seq, _, err := q.broadcasts.Ask(now, broadcast.Query{Topic: q.topic, Payload: wire.Append(nil, &wire.Vector{Want: true}), Timeout: timeout})
	if err != nil {
		b.Then(false)
		return
	}
	*b = Barrier{Then: b.Then, query: seq, silent: make(map[member.NodeID]bool)}
	for id := range q.swim.Others() {
		b.silent[id] = true
	}
	b.timeout.Start(now, timeout)
	t.barriers = append(t.barriers, b)
}

// onEvent takes answers, and news of members. Freshness says whether a dead member may still be writing.
func (b *Barrier) onEvent(e *effect.Event) {
	switch {
	case e.Kind == effect.MemberDied, e.Kind == effect.MemberLeft:
		delete(b.silent, e.ID)
	case e.Kind == effect.QueryAnswered && e.Seq == b.query:
		delete(b.silent, e.ID)
		if writes, ok := vectorOf(e.Value); ok {
			b.unseen = append(b.unseen, writes)
		}
	}
}

// endBarriers ends the barriers that have passed, or whose time is over.
func (t *Tracker) endBarriers(now member.Time) {
	t.barriers = slices.DeleteFunc(t.barriers, func(b *Barrier) bool {
		b.unseen = slices.DeleteFunc(b.unseen, t.facts.ShowsAll)
		passed := len(b.silent)+len(b.unseen) == 0
		if !passed && !b.timeout.Due(now) {
			return false
		}
		b.Then(passed)
		return true
	})
}
