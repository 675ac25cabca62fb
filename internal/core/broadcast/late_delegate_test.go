package broadcast

import (
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestADelegateServesABroadcastThatItHasGivenUp(t *testing.T) {
	const nodes = 2 * topology.StarMax
	for _, size := range []int{10, 4000} {
		taken := make(map[member.NodeID]bool)
		w := newWorld(t, nodes, 1, func(c *Config) {
			c.Timing.HeardDelay, c.Batched = -1, true
			c.Take = func(member.Time, *effect.Event) bool {
				taken[c.ID] = true
				return true
			}
		})
		w.acquainted(2 * time.Millisecond)
		w.doubled = 1000
		origin := w.nodes[0]
		for _, n := range w.nodes[1:] {
			n.intake.giveUp(w.now, n.heard.originOf(w.now, origin.id, 1), 1)
		}
		seq := w.publish(0, strings.Repeat("x", size), false)
		w.runFor(100 * time.Millisecond)
		if len(taken) != nodes-1 || !origin.receipts[seq].Done {
			t.Errorf("%d bytes: %d of %d members have them, and the receipt is %+v", size, len(taken), nodes-1, origin.receipts[seq])
		}
		if copies := w.totals().Copies; copies > 2*nodes {
			t.Errorf("%d bytes: %d copies have come, so a repeated relay was served again", size, copies)
		}
	}
}

func TestTheFirstCopyOfARelayIsKnownInAnyOrder(t *testing.T) {
	var r relayed
	for i, c := range []struct {
		number wire.Number
		first  bool
	}{{9000, true}, {9000, false}, {9002, true}, {9001, true}, {9001, false}, {9100, true}, {9002, false}, {7, true}} {
		if first := r.add(c.number); first != c.first {
			t.Errorf("relay %d, with the number %d: first = %t", i, c.number, first)
		}
	}
}
