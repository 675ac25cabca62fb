package memberlist

import (
	"net/netip"
	"testing"
	"time"
)

// move restarts node i without a leave, at another address of its host. The network delivers by port, so
// the new process also answers at the old address.
func (c *legacyCluster) move(i int, incarnation uint32) netip.AddrPort {
	self := legacyClaimOf(i)
	former := self.Addr
	self.Addr, self.Incarnation = netip.AddrPortFrom(former.Addr().Next(), former.Port()), incarnation
	c.nodes[i] = legacyNew(c.now, self, legacyLan, c.random)
	c.nodes[i].Aliases = []netip.AddrPort{former, self.Addr}
	c.pushPull(i, 0)
	return self.Addr
}

func TestLegacyNodeRejoinsAtAnotherAddressOfItsHost(t *testing.T) {
	const size, mover = 12, 5
	for seed := range uint64(4) {
		c := legacyNewCluster(seed, size)
		c.run(5 * time.Second)
		for range 3 {
			c.nodes[mover].Announce(nil, legacyClaimOf(mover).Versions)
		}
		c.run(5 * time.Second)
		c.loss = 0.05
		addr := c.move(mover, []uint32{1, 1000}[seed%2]) // below and above that of its predecessor
		for _, e := range c.nodes[mover].events {
			if e.Kind == legacyConflict {
				t.Errorf("seed %d: the node reports a conflict with its predecessor", seed)
			}
		}
		c.run(3 * time.Second)
		for i, m := range c.nodes {
			if got := m.Lookup("n5"); got.Addr != addr || got.State != legacyAlive {
				t.Errorf("seed %d: node %d has %+v", seed, i, got)
			}
		}
	}
}

func TestLegacyNodeThatHasMovedCanLeave(t *testing.T) {
	for _, after := range []time.Duration{0, 3 * time.Second} {
		c := legacyNewCluster(1, 3)
		c.run(5 * time.Second)
		c.move(2, 1000)
		c.run(after)
		c.nodes[2].Leave(c.now)
		c.run(3 * time.Second)
		if got := c.nodes[1].Lookup("n2"); got.State != legacyLeft {
			t.Errorf("after a leave at %v, a member has %+v", after, got)
		}
	}
}
