package sim

import (
	"testing"
	"time"
)

// The first chunk takes over 400 ms, by its handshake alone. If that made its receiver count as slow, the
// rest would be left to anti-entropy.
func TestTheFirstBurstOnALongRouteIsSentWhole(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		c := newCluster(t, Options{Nodes: 3, Seed: seed + 1, Network: Network{Latency: 75 * time.Millisecond}})
		c.StartAll(0)
		c.Run(30 * time.Second)
		until(t, c, 1800*time.Millisecond, "the burst has arrived", showKey(c, span(0, 3), putMany(t, c, 0, 600, 1000)))
	}
}

func TestAFarMemberGetsABurstBesideANearOne(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		c := newCluster(t, Options{Nodes: 3, Seed: seed + 1, Network: Network{Latency: time.Millisecond}})
		near, far, route := span(0, 2), []int{2}, Path{Delay: 125 * time.Millisecond}
		c.SetPath(near, far, route)
		c.SetPath(far, near, route)
		c.StartAll(0)
		c.Run(30 * time.Second)
		until(t, c, 1600*time.Millisecond, "the burst has arrived", showKey(c, far, putMany(t, c, 0, 1000, 1000)))
	}
}
