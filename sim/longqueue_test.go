package sim

import (
	"testing"
	"time"
)

// Before the first answer comes, each node has sent more pings than it keeps the times of.
func TestNodesFallBackBehindAVeryLongQueue(t *testing.T) {
	t.Parallel()
	const nodes, delay = 16, 5 * time.Second
	c := formed(t, nodes, 1)
	c.Run(10 * time.Second)
	c.SetNetwork(Network{Latency: delay})
	c.Run(2*delay + 4*time.Second)
	for i := range nodes {
		if c.Machine(i).Congestion(c.nodes[i].clock.read(c.now)).Fallbacks == 0 {
			t.Errorf("node %d has not fallen back", i)
		}
	}
}
