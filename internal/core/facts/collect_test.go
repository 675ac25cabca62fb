package facts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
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

// deleteKey makes a tombstone on the first node of a rig.
func (r *rig) deleteKey() {
	r.nodes[0].put(r.now, Change{Key: "key"})
	r.nodes[0].erase(r.now, "key")
}

// A node that has restarted behind a partition does not list the members that still have the value.
func TestAFewTombstonesStayWhileANodeIsApart(t *testing.T) {
	for _, size := range []int{1, 2} {
		r := newRig(size)
		r.nodes[size-1].cfg.Members.(*club).seeks = true
		r.deleteKey()
		r.settle(15 * 60)
		for i, n := range r.nodes {
			if n.keys.deleted != 1 {
				t.Errorf("node %d of %d has dropped the tombstone", i, size)
			}
		}
	}
}

func TestTheResultOfARoundIsVoidIfTheMembersChange(t *testing.T) {
	for name, change := range map[string]func(*rig, *club){
		"a member appears":  func(r *rig, c *club) { c.fixed = []Member{{r.nodes[0].peer.ID, 1}, {member.NodeID{9}, 1}} },
		"the node is apart": func(r *rig, c *club) { c.seeks, c.died = true, r.now },
	} {
		r := newRig(1)
		n := r.nodes[0]
		r.deleteKey()
		for n.round.result == nil {
			r.settle(1)
		}
		change(r, n.cfg.Members.(*club))
		if r.settle(5); n.keys.deleted != 1 {
			t.Errorf("%s right after a round, and the tombstone is dropped", name)
		}
	}
}

func TestDroppedTombstonesDoNotCountAsTooMany(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	n.cfg.Limits.Bytes = 32 << 10
	for i := range 10 {
		key := fmt.Sprint(strings.Repeat("k", 900), i)
		n.put(r.now, Change{Key: key})
		n.erase(r.now, key)
	}
	before := n.keys.hasManyTombstones()
	if r.settle(100); !before || n.keys.hasManyTombstones() {
		t.Errorf("too many tombstones: %t before a round, and %t after it", before, n.keys.hasManyTombstones())
	}
}

func TestARoundWithABitmapOfAnotherLengthIsIgnored(t *testing.T) {
	r := newRig(2)
	n := r.nodes[0]
	set, _, _ := n.round.members()
	for _, bitmap := range [][]byte{nil, {0, 1}} {
		n.round.receive(r.now, r.nodes[1].peer, &wire.Round{Set: set, Number: 1, Members: bitmap})
	}
	if n.round.parts != nil {
		t.Error("a round has begun")
	}
}

func TestAnExpiredValueIsAChangeOnlyWhenItEndsOrReturns(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "key", Lease: true, TTL: time.Second})
	for _, step := range []struct {
		as       state
		isChange bool
	}{{expired, true}, {expired | voided, false}, {expired, false}, {0, true}} {
		e, before := n.keys.Snapshot().Find("key")
		as := e.state&^(expired|voided) | step.as
		n.keys.show(e, as)
		if e, after := n.keys.Snapshot().Find("key"); e.state != as || (after != before) != step.isChange {
			t.Errorf("%+v: the state is %v, and the edition went from %d to %d", step, e.state, before, after)
		}
	}
}

func TestOnlyTheTombstoneOfAnExpiredValueIsLapsed(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "expired", TTL: time.Second})
	n.put(r.now, Change{Key: "lasting"})
	n.Expire(r.now.Add(2 * time.Second))
	for key, want := range map[string]bool{"expired": true, "lasting": false} {
		if e, _ := n.keys.Get(key); n.keys.bury(e).Lapsed() != want {
			t.Errorf("%s is lapsed: %t", key, !want)
		}
	}
}

// A node is ready only when its readers see all that it knows.
func TestAStoreShowsPartWhileReadersWaitOrAnAuditIsOwed(t *testing.T) {
	r := newRig(3)
	r.nodes[1].readers.hold(r.now, member.NodeID{9})
	r.nodes[2].order.skipped = true
	for i, n := range r.nodes {
		if n.ShowsPart() != (i > 0) {
			t.Errorf("node %d shows a part: %t", i, n.ShowsPart())
		}
	}
}

// The content root does not cover such values, so nothing else would reveal that one of them was deleted.
func TestOnlyAStoreWithATTLRepeatsItsAuditAndNotForever(t *testing.T) {
	for name, doubt := range map[string]func(*rig, *node){
		"it has skipped writes": func(r *rig, n *node) { n.audit.schedule(r.now) },
		"it has restarted": func(r *rig, n *node) {
			saved := n.State()
			if err := n.restart(r, saved.Records()); err != nil {
				t.Fatal(err)
			}
		},
	} {
		for _, ttl := range []time.Duration{0, time.Hour} {
			r := newRig(2)
			r.nodes[0].put(r.now, Change{Key: "key", TTL: ttl})
			r.settle(5)
			clear(r.heard)
			doubt(r, r.nodes[1])
			r.settle(4 * auditRepeats)
			if audits := r.heard[wire.TypeGist]; (audits > 1) != (ttl > 0) || audits > auditRepeats {
				t.Errorf("%s, and has a value with the TTL %v: %d audits", name, ttl, audits)
			}
		}
	}
}

func TestAllIsSavedAfterTooManyRemovals(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	r.deleteKey()
	n.Changes()
	n.keys.saved.touched = make([]string, unsavedMax) // as after a disk has hung for long
	if r.settle(100); n.keys.Len() > 0 || n.Changes() != nil {
		t.Error("the changes lack a removal, and the store does not ask for a full save")
	}
}

// A peer that finds nothing dead sends no verdicts, so only its answer to another audit shows that none will come.
func TestReadersThatWaitForVerdictsGetOneMoreAudit(t *testing.T) {
	for _, c := range []struct {
		writer      int
		readersWait bool
		audits      int
	}{{0, true, 2}, {0, false, 1}, {1, true, 1}} {
		r := newRig(2)
		for i := range 300 { // too many for a gist
			r.nodes[c.writer].put(r.now, Change{Key: fmt.Sprint(i)})
		}
		r.nodes[c.writer].out.Reset()
		r.nodes[0].audit.schedule(r.now)
		r.nodes[0].order.skipped = c.readersWait
		r.nodes[0].audit.start(r.now, r.nodes[1].peer)
		for r.gather(0, 0); len(r.wire) > 0 && r.heard[wire.TypeGist] <= c.audits; r.wire = r.wire[1:] {
			r.deliver(r.wire[0])
			r.gather(r.wire[0].to, r.wire[0].to)
		}
		if got := r.heard[wire.TypeGist]; got != c.audits {
			t.Errorf("%+v: %d audits, among %v", c, got, r.heard)
		}
	}
}
