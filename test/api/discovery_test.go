package api

import (
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// Half of the hosts lose power at once. The node lists these members as dead, but service
// discovery shows them as suspects until it is clear that they do not come back.
func TestDiscoveryKeepsWhoFailedTogether(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		var dark atomic.Bool
		v.network = mem.NewNetwork(mem.Options{Ignore: func(_, to netip.AddrPort) bool { return dark.Load() && to.Compare(addrOf(4)) > 0 }})
		nodes := v.cluster(8)
		seen := watch(t, nodes[0])
		if err := nodes[7].Meta().Set(t.Context(), "service", []byte("db")); err != nil {
			t.Fatal(err)
		}
		found := nodes[0].Discovery()
		v.await("the service", func() bool { return len(found.MetaOf(nodes[7].Self().ID)) == 1 })
		dark.Store(true)
		for _, n := range nodes[4:] {
			closeNode(t, n)
		}
		v.await("all deaths", func() bool { return nodes[0].Stats().Dead == 4 })
		if n := len(found.Members()); n != 8 || found.Held() != 4 || nodes[0].Stats().Held != 4 {
			t.Errorf("%d members are discovered, %d of them held", n, found.Held())
		}
		if available := nodes[0].AvailableMembers(); len(available) != 4 || !available[0].Self {
			t.Errorf("%+v are available, want this node and the three that run", available)
		}
		if m, known := found.LookupID(nodes[7].Self().ID); !known || m.State != member.Suspect || !m.Held {
			t.Errorf("discovery shows a silent member as %+v, %v, want a held suspect", m, known)
		}
		if meta := found.MetaOf(nodes[7].Self().ID); string(meta["service"]) != "db" {
			t.Errorf("discovery shows the metadata %v for the silent member", meta)
		}
		synctest.Sleep(10 * time.Minute)
		if _, known := found.LookupID(nodes[7].Self().ID); known || found.Held() != 0 || found.MetaOf(nodes[7].Self().ID) != nil {
			t.Error("the silent member is still discovered after ten minutes")
		}
		var failures []Event
		for _, e := range seen() {
			if e.Kind == PartitionSuspected || e.Kind == PartitionOver {
				failures = append(failures, e)
			}
		}
		if n := len(failures); n < 2 || failures[n-2].Count != 4 || failures[n-1].Kind != PartitionOver || !failures[0].Member.ID.IsZero() {
			t.Errorf("events %+v", failures)
		}
	})
}

// A machine with two of six members loses power, and a new node starts two minutes later.
func TestANewNodeHoldsWhomTheOthersHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		var dark atomic.Bool
		v.network = mem.NewNetwork(mem.Options{Ignore: func(_, to netip.AddrPort) bool { return dark.Load() && (to == addrOf(5) || to == addrOf(6)) }})
		nodes := v.cluster(6)
		time.Sleep(10 * time.Second)
		dark.Store(true)
		closeNode(t, nodes[4])
		closeNode(t, nodes[5])
		time.Sleep(2 * time.Minute)
		newcomer := v.start(7, func(c *Config) { c.Seeds = []string{addrOf(1).String()} })
		if err := newcomer.WaitReady(t.Context()); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if old, fresh := nodes[0].Discovery().Held(), newcomer.Discovery().Held(); old != 2 || fresh != 2 {
				t.Errorf("an old node holds %d members and the new node %d, want 2", old, fresh)
			}
			time.Sleep(time.Minute)
		}
	})
}

// Two of five hosts are lost within a minute, so that the first is dropped and the second is held. Each survivor then
// restarts as soon as the one before is ready.
func TestARollingRestartBringsNoDroppedMemberBack(t *testing.T) {
	testsize.Medium(t)
	for _, isGraceful := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			v := newVirtual(t)
			var last atomic.Int32 // the highest host that has power
			last.Store(5)
			v.network = mem.NewNetwork(mem.Options{Ignore: func(_, to netip.AddrPort) bool { return to.Compare(addrOf(int(last.Load()))) > 0 }})
			nodes := v.cluster(5)
			for _, i := range []int32{4, 3} {
				last.Store(i)
				closeNode(t, nodes[i])
				time.Sleep(30 * time.Second)
			}
			for restart := range 9 {
				i := restart % 3
				if !isGraceful {
					closeNode(t, nodes[i])
				} else if err := nodes[i].Shutdown(t.Context()); err != nil {
					t.Fatal(err)
				}
				nodes[i] = v.start(i+1, func(c *Config) { c.Seeds = []string{addrOf((i+1)%3 + 1).String()} })
				if err := nodes[i].WaitReady(t.Context()); err != nil {
					t.Fatal(err)
				}
				if held := nodes[i].Discovery().Held(); held > 1 && isGraceful {
					t.Errorf("after restart %d, the node is ready and holds %d members", restart, held)
				}
				time.Sleep(200 * time.Millisecond)
			}
			for _, n := range nodes[:3] {
				if held := n.Discovery().Held(); held != 1 {
					t.Errorf("after the restarts (graceful: %v), %s holds %d members", isGraceful, n.Self().Name, held)
				}
			}
		})
	}
}

// Two of six processes end, and their hosts refuse connections.
func TestDiscoveryLeavesOutWhoCrashed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(6)
		for _, n := range nodes[4:] {
			closeNode(t, n)
		}
		v.await("both deaths", func() bool { return nodes[0].Stats().Dead == 2 })
		time.Sleep(time.Second)
		m, _ := nodes[0].LookupID(nodes[5].Self().ID)
		if live := len(nodes[0].LiveMembers()); live != 4 || !m.Crashed || m.Held {
			t.Errorf("%d members to talk to; a crashed one is %+v", live, m)
		}
	})
}

func TestAMemberShowsItsZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		a := v.start(1, func(c *Config) { c.Zone = "rack-7" })
		b := v.start(2, func(c *Config) { c.Seeds = []string{addrOf(1).String()} })
		if zone := a.Self().Zone; zone != "rack-7" {
			t.Errorf("the node's own zone is %q", zone)
		}
		zone := func() string {
			m, _ := b.LookupID(a.Self().ID)
			return m.Zone
		}
		v.await("the zone", func() bool { return zone() == "rack-7" })
		if err := a.Meta().Delete(t.Context(), "zone"); err != nil {
			t.Fatal(err)
		}
		v.await("no zone", func() bool { return zone() == "" })
	})
}
