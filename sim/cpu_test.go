package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

func TestNodesTakeTurnsOnSharedProcessors(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	p := &postman{tally: tally{t: t}, node: 2}
	c := newCluster(t, Options{Nodes: 3, Seed: 1, Watch: p, Network: Network{Latency: ms}})
	p.c = c
	for i := range 3 {
		c.Start(i)
	}
	// A timer would take a turn, too.
	until(t, c, time.Minute, "no timer is due soon", func() bool { return min(c.nodes[1].wakeAt, c.nodes[2].wakeAt) > c.now.Add(20*ms) })
	began := c.Now()
	c.ShareCPU([]int{1, 2}, CPU{Cores: 0.5, Packet: ms})
	for to := 1; to <= 2; to++ {
		for range 4 {
			c.send(0, to, &core.Packet{To: c.ID(to), Addr: c.Addr(to), Payload: []byte{0xff, 0}})
		}
	}
	c.Run(20 * ms)
	// Each turn reads two packets, which takes 4 ms on half a core.
	if want := []time.Duration{began + 5*ms, began + 5*ms, began + 13*ms, began + 13*ms}; !slices.Equal(p.at, want) || c.Stats().CPU != 8*ms {
		t.Errorf("delivered at %v with %v of CPU, want %v", p.at, c.Stats().CPU, want)
	}
}

func TestNoPacketIsLostWhenAQuotaEnds(t *testing.T) {
	t.Parallel()
	c := formed(t, 5, 1)
	c.ShareCPU([]int{4}, CPU{Cores: 0.0001})
	c.Run(3 * time.Second)
	until(t, c, 10*time.Second, "packets wait for the node", func() bool { return len(c.nodes[4].work.inbox) > 0 })
	c.ShareCPU([]int{4}, CPU{})
	c.Run(10 * time.Second)
	if lost := c.Stats().Lost; lost != 0 || !c.Full() {
		t.Errorf("%d packets are lost, full views: %v", lost, c.Full())
	}
}

func TestASharedLinkCarriesThePacketsOfAllItsNodes(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	p := &postman{tally: tally{t: t}, node: 2}
	c := newCluster(t, Options{Nodes: 3, Seed: 1, Watch: p, Network: Network{Latency: ms}})
	p.c = c
	for i := range 3 {
		c.Start(i)
	}
	packet := &core.Packet{To: c.ID(2), Addr: c.Addr(2), Payload: []byte{0xff, 0}}
	c.ShareLink([]int{0, 1}, Link{Bandwidth: 100 * int(onWire(len(packet.Payload))), Queue: 25 * ms})
	for from := range 4 {
		c.send(from%2, 2, packet)
	}
	c.Run(50 * ms)
	if want := []time.Duration{11 * ms, 21 * ms, 31 * ms}; !slices.Equal(p.at, want) || c.Stats().Lost != 1 {
		t.Errorf("delivered at %v and %d lost, want %v and one", p.at, c.Stats().Lost, want)
	}
}

func TestATimerThatWasArmedTwiceTakesOneTurn(t *testing.T) {
	t.Parallel()
	c := formed(t, 2, 1)
	c.ShareCPU([]int{0}, CPU{Cores: 1})
	n := c.nodes[0]
	c.scheduleTimer(n)
	c.scheduleTimer(n)
	if turns := len(n.work.on.timers); turns != 1 {
		t.Errorf("its timer waits for %d turns", turns)
	}
}
