package api

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/node/seeding"
)

// The name that a node advertises may resolve to another address while the node runs.
func TestANewAddressOfANameIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		resolver := &changingResolver{answers: fakeResolver{"node.example": {addrOf(2).Addr().String()}}}
		a := v.start(1)
		b := v.start(2, func(c *Config) { c.Advertise, c.Resolver = "node.example", resolver })
		if m := v.awaitState(a, b.Self().ID, 1); m.Addr != addrOf(2) {
			t.Fatalf("b is at %s", m.Addr)
		}
		resolver.set(fakeResolver{}) // for a while, the name does not resolve
		time.Sleep(2 * seeding.Interval)
		resolver.set(fakeResolver{"node.example": {"10.7.7.7"}})
		v.await("the new address", func() bool {
			m, _ := a.LookupID(b.Self().ID)
			return m.Addr.Addr().String() == "10.7.7.7" && b.Self().Addr == m.Addr
		})
	})
}

// Two hosts advertise the address of their container bridge, which is the same on both. The other
// members see from which addresses their packets really come.
func TestASharedAddressIsWarnedOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		logs := &recorder{}
		v.start(1, func(c *Config) { c.Logger = logs.logger() })
		for i := 2; i < 4; i++ {
			v.start(i, func(c *Config) { c.Advertise = "172.17.0.1" })
		}
		const shared = "two members advertise the same address: set --advertise on one of them"
		v.await("the warning", func() bool { return logs.count(shared) > 0 })
	})
}

// Other members tell a node when they cannot reach it at the address that it advertises.
func TestAMisplacedNodeIsToldFromWhereItsPacketsCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.start(1)
		v.start(2)
		logs := &recorder{}
		n := v.start(3, func(c *Config) { c.Advertise, c.Logger = "10.7.7.7", logs.logger() })
		v.await("a word of the others", func() bool { return n.Stats().Misplaced > 1 })
		const told = "another member cannot reach this node at the address that this node advertises; its packets come from another address: " +
			"set Advertise (--advertise) to an address that leads here"
		lines := logs.all(told)
		if len(lines) != 1 {
			t.Fatalf("%d log lines about the advertised address, want 1", len(lines))
		}
		if l := lines[0]; l["addr"] != netip.AddrPortFrom(netip.MustParseAddr("10.7.7.7"), DefaultPort) || l["source"] != addrOf(3).Addr() || l["peer"] == "" {
			t.Errorf("the line is %v", l)
		}
	})
}
