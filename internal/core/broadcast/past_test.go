package broadcast

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// A member publishes while another is cut off, and restarts before that one is back. The others still
// keep the broadcasts of the earlier epoch, and the member that was cut off gets them.
func TestBroadcastsOfAnEarlierEpochAreRepaired(t *testing.T) {
	w := newWorld(t, 4, 1)
	w.acquainted(2 * time.Millisecond)
	first, lost := w.nodes[0], w.nodes[3]
	w.cut = func(from, to *node) bool { return from == lost || to == lost }
	w.publish(0, "unheard", true)
	w.runFor(time.Second)

	first.SetEpoch(w.now, 2)
	first.heard.index, first.heard.origins, first.heard.pasts, first.window = map[member.NodeID]*origin{}, nil, nil, window{common: first.window.common} // as after a start
	first.view.epochs = map[member.NodeID]member.Epoch{first.id: 2}
	first.view.version++
	for _, n := range w.nodes[1:] {
		n.Arrived(w.now, first.id, 2, false)
	}
	w.runFor(time.Second)
	w.cut = nil
	w.receive(&item{to: lost, from: w.nodes[1], payload: w.nodes[1].AppendHeard(nil, true)})
	w.runFor(5 * time.Second)
	if got := len(lost.ordered[first.id]); got != 1 {
		t.Errorf("%d broadcasts of the earlier epoch came, want 1", got)
	}
	w.runFor(5 * time.Minute)
	for _, n := range w.nodes {
		if len(n.heard.pasts) > 0 || n.window.count > 0 {
			t.Errorf("node %d still remembers %d earlier epochs and %d broadcasts", n.n, len(n.heard.pasts), n.window.count)
		}
	}
}
