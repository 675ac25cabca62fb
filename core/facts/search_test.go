package facts

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

func TestASearchSlowsDownAtAHolderAndAnswersItsRequests(t *testing.T) {
	r := newRig(100)
	n, holder := r.nodes[0], r.nodes[1].peer
	n.cfg.Peers = func() (all []effect.Contact) {
		for _, other := range r.nodes[1:] {
			all = append(all, effect.Contact{ID: other.peer.ID})
		}
		return all
	}
	ref := wire.RefOf(member.NodeID{200}, 1)
	v := wire.Vector{Ask: true, Covered: 1 << ref.Slice()}
	v.SetEntries(appendVector(nil, ref, runs{{To: 1}}))
	questions := func() int {
		n.out.Reset()
		r.now = r.now.Add(searchStep)
		n.Tick(r.now)
		return len(n.out.Sends)
	}
	n.Seek(r.now, v)
	if got := questions(); got != searchBatch || !n.search.isAnswer(holder.ID, &v) {
		t.Fatalf("it asks %d members, or not the first one", got)
	}
	n.OnVector(r.now, holder, &v)
	if n.search.isAnswer(holder.ID, &v) {
		t.Error("it would take the holder's request for another answer")
	}
	if got := questions(); got != 1 || !n.Disordered() {
		t.Errorf("beside a holder it asks %d members; disordered: %t", got, n.Disordered())
	}
}
