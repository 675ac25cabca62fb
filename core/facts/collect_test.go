package facts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// outage is a rig whose last node is away, and has a write that no other node has seen.
type outage struct {
	*rig
	away *node
}

// newOutage returns an outage that has just begun. All nodes have seen the keys "kept" and "old".
func newOutage(nodes int, limits Limits, crashed bool) outage {
	r := newRig(nodes)
	limits.setDefaults()
	r.nodes[0].put(r.now, Change{Key: "kept"})
	r.nodes[0].put(r.now, Change{Key: "old"})
	r.settle(5)
	o := outage{r, r.nodes[nodes-1]}
	o.away.put(r.now, Change{Key: "unsent"})
	o.away.out.Reset()
	for _, n := range r.nodes[:nodes-1] {
		n.cfg.Limits = limits
		c := n.cfg.Members.(*club)
		_, c.fixed, _ = c.Set()
		c.dead, c.died = []member.NodeID{o.away.peer.ID}, r.now
		if crashed {
			c.crashed = c.dead
		}
	}
	r.nodes = r.nodes[:nodes-1]
	r.nodes[0].erase(r.now, "old")
	return o
}

func (o outage) pass(d time.Duration) { o.settle(int(d/time.Second) / len(o.nodes)) }

// end brings the absent node back, and checks that it neither revives a key nor loses its write.
func (o outage) end(t *testing.T) {
	t.Helper()
	for _, n := range o.nodes {
		n.cfg.Members.(*club).dead = nil
	}
	o.nodes = append(o.nodes, o.away)
	o.pass(2 * time.Minute)
	for i, n := range o.nodes {
		if n.Lookup("old") != nil || n.Lookup("kept") == nil || n.Lookup("unsent") == nil || n.Stats().Divergences > 0 {
			t.Errorf("node %d holds %s after %d divergences", i, n.held(), n.Stats().Divergences)
		}
	}
}

func TestOnlyALostMemberStopsHoldingBackManyTombstones(t *testing.T) {
	few := Limits{Records: 20, Forgotten: -1}
	for _, c := range []struct {
		name        string
		nodes       int
		limits      Limits
		crashed     bool
		live, ended int
		keySize     int
		soon, later bool // whether the tombstones are gone after 9 minutes, and after 12
	}{
		{name: "crashed", nodes: 3, limits: few, crashed: true, ended: 20, soon: true, later: true},
		{name: "silent", nodes: 3, limits: few, ended: 20, later: true},
		{name: "silent half", nodes: 2, limits: few, ended: 20, later: true},
		{name: "at the bound", nodes: 3, limits: few, crashed: true, ended: 19},
		{name: "half at the bound", nodes: 2, limits: few, ended: 19},
		{name: "more live keys", nodes: 3, limits: few, crashed: true, live: 40, ended: 30},
		{name: "large keys", nodes: 3, limits: Limits{Bytes: 64 << 10}, crashed: true, live: 40, ended: 10, keySize: 900, soon: true, later: true},
	} {
		for _, ttl := range []time.Duration{0, 10 * time.Second} {
			t.Run(fmt.Sprint(c.name, ", TTL ", ttl), func(t *testing.T) {
				o := newOutage(c.nodes, c.limits, c.crashed)
				writer := o.nodes[0]
				for i := range c.live {
					writer.put(o.now, Change{Key: fmt.Sprint("live", i)})
				}
				for i := range c.ended {
					key := fmt.Sprint(strings.Repeat("k", c.keySize), i)
					writer.put(o.now, Change{Key: key, TTL: ttl})
					if ttl == 0 {
						writer.erase(o.now, key)
					}
				}
				check := func(wantGone bool) {
					t.Helper()
					for i, n := range o.nodes {
						if left := n.keys.Len() - n.keys.visible; (left == 0) != wantGone || (left != 0 && left != c.ended+1) {
							t.Errorf("at %v node %d has %d of %d tombstones", o.now, i, left, c.ended+1)
						}
					}
				}
				o.pass(9 * time.Minute)
				check(c.soon)
				o.pass(3 * time.Minute)
				check(c.later)
				o.end(t)
			})
		}
	}
}

// A node that has restarted behind a partition does not list the writers on the other side.
func TestCleanupOnASmallerSideEndsNoLease(t *testing.T) {
	r := newRig(2)
	n := r.nodes[0]
	r.nodes[1].put(r.now, Change{Key: "lease", Lease: true})
	r.settle(5)
	n.context.originOf(r.nodes[1].peer.ID, 1).met = true
	r.nodes = r.nodes[:1]
	n.cfg.Members.(*club).seeks, n.cfg.Limits.Records = true, 1
	for _, key := range []string{"a", "b"} {
		n.put(r.now, Change{Key: key})
		n.erase(r.now, key)
	}
	r.settle(12 * 60)
	if e, _ := n.keys.Get("lease"); e == nil || !e.Voided() || n.keys.deleted > 0 {
		t.Errorf("the lease is %+v, beside %d tombstones", e, n.keys.deleted)
	}
}

// Readers see an earlier state while their node catches up, and must not miss a deletion that came meanwhile.
func TestATombstoneStaysUntilReadersCanSeeIt(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "key"})
	n.readers.hold(r.now, member.NodeID{9})
	n.readers.until = member.Never
	e, _ := n.keys.Get("key")
	n.keys.deleteDead(e)
	r.settle(100)
	if n.keys.deleted != 1 {
		t.Fatal("the tombstone went before readers saw it")
	}
	n.readers.release()
	r.settle(40)
	if n.Forgetting() {
		t.Error("the tombstone stays for good")
	}
}
