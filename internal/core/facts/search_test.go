package facts

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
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

func TestNoPauseOutlastsItsCongestionForLong(t *testing.T) {
	r := newRig(3)
	n, rest := r.nodes[0], time.Hour
	n.cfg.Rest = func(member.Time) time.Duration { return rest }
	n.cfg.Peers = func() []effect.Contact { return []effect.Contact{{ID: r.nodes[1].peer.ID}} }
	asks := func(after time.Duration, do func()) bool {
		n.out.Reset()
		r.now = r.now.Add(after)
		do()
		return len(n.out.Sends) > 0
	}
	askBeside := func() { n.AskBeside(r.now, r.nodes[2].peer) }
	if !asks(0, askBeside) || asks(time.Minute, askBeside) {
		t.Error("during congestion a node must ask beside a transfer just once")
	}
	var v wire.Vector
	v.SetEntries(appendVector(nil, wire.RefOf(member.NodeID{200}, 1), runs{{To: 1}}))
	n.Seek(r.now, v)
	tick := func() { n.Tick(r.now) }
	if !asks(searchStep, tick) || asks(searchRestMax/2, tick) {
		t.Error("during congestion a search must ask, and then pause")
	}
	rest = 0
	if !asks(0, askBeside) {
		t.Error("the node does not ask beside a transfer after the congestion")
	}
	if !asks(searchRestMax/2, tick) {
		t.Error("the search does not go on after the congestion")
	}
}
