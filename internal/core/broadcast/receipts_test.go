package broadcast

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func withSums(c *Config) { c.Sums = true }

// For some of the pairs both members are in one span, and only the sum tells them apart.
func TestAnUnknownMemberDoesNotStandInForOneThatLacksABroadcast(t *testing.T) {
	const nodes, silent = 30, 1
	for unknown := 2; unknown < nodes; unknown++ {
		w := newWorld(t, nodes, 1, withSums)
		w.nodes[0].view = viewOf(nodes).without(idOf(unknown))
		w.nodes[0].boot(1, withSums)
		w.acquainted(2 * time.Millisecond)
		w.nodes[silent].dead = true
		seq := w.publish(0, "v", false)
		w.runFor(5 * time.Second)
		if r := w.nodes[0].receipts[seq]; r.Confirmed || r.Count == r.Total {
			t.Errorf("without node %d: the receipt has %d of %d, confirmed is %t", unknown, r.Count, r.Total, r.Confirmed)
		}
	}
}

func TestALaggardDelaysNoReceipt(t *testing.T) {
	const nodes = 30
	for laggard := 1; laggard < nodes; laggard++ {
		w := newWorld(t, nodes, 1, func(c *Config) {
			c.Sums = laggard%2 == 0
			c.Laggards = func() []member.NodeID { return []member.NodeID{idOf(laggard)} }
		})
		w.acquainted(2 * time.Millisecond)
		w.nodes[laggard].dead = true
		seq := w.publish(0, "v", false)
		w.runFor(5 * time.Millisecond)
		if r := w.nodes[0].receipts[seq]; !r.Confirmed || r.Count != nodes-1 {
			t.Errorf("with node %d: the receipt has %d of %d, confirmed is %t", laggard, r.Count, r.Total, r.Confirmed)
		}
	}
}
