package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim/check"
	"github.com/hearsay-gossip/hearsay/wire"
)

// cleanup checks that no node forgets a deletion before the members have it, or before it has
// their earlier writes (S13). An audit repairs most of the harm
// that this does, so the oracle sees it only in rare schedules.
type cleanup struct {
	*play
	roster *roster

	deletions []*deletion
	last      []wire.Dot // by slot: the last write of its process; zero if there is none
	all       bool       // no member has ceased to count so far, or may have
}

// deletion is one that the members must all get before any forgets it.
type deletion struct {
	key string
	dot wire.Dot
	// owed are the slots that all running nodes listed as alive at its time, and that have not got it or restarted since.
	owed []int
	// bound are the slots that listed them then, and have not restarted since.
	bound []int
	// holders are those of them that have had its tombstone, and have not forgotten it yet.
	holders []int
	earlier []wire.Dot // cleanup.last at its time
}

// deleted notes a deletion.
func (cl *cleanup) deleted(key string, dot wire.Dot) {
	d := &deletion{key: key, dot: dot, earlier: slices.Clone(cl.last)}
	for _, slot := range cl.roster.slots {
		if cl.c.Machine(slot) != nil {
			d.bound = append(d.bound, slot)
		}
	}
	for _, slot := range d.bound {
		if !slices.ContainsFunc(d.bound, func(by int) bool { return cl.c.StateOf(by, slot) != member.Alive }) {
			d.owed = append(d.owed, slot)
		}
	}
	cl.deletions = append(cl.deletions, d)
}

// started releases a slot from its duties, since its disk may be older or newer than what the others know of it.
func (cl *cleanup) started(slot int) {
	cl.last[slot] = wire.Dot{}
	for _, d := range cl.deletions {
		d.earlier[slot] = wire.Dot{}
		is := func(other int) bool { return other == slot }
		d.owed, d.bound, d.holders = slices.DeleteFunc(d.owed, is), slices.DeleteFunc(d.bound, is), slices.DeleteFunc(d.holders, is)
	}
}

// stepped checks a node whose facts have changed.
func (cl *cleanup) stepped(slot int) {
	m := cl.c.Machine(slot)
	is := func(other int) bool { return other == slot }
	for _, d := range cl.deletions {
		if !slices.Contains(d.bound, slot) || !m.SharedHas(d.dot) {
			continue
		}
		d.owed = slices.DeleteFunc(d.owed, is)
		held := slices.Contains(d.holders, slot)
		if m.SharedForgotten(d.key, d.dot) {
			d.bound = slices.DeleteFunc(d.bound, is)
			cl.forgot(slot, d, held)
		} else if e, exists := m.SharedSnapshot().Get(d.key); exists && e.Dot() == d.dot && !held {
			d.holders = append(d.holders, slot)
		}
	}
}

// forgot checks a node that has forgotten a deletion. If it has not held the tombstone, it has only got the record from another.
func (cl *cleanup) forgot(slot int, d *deletion, held bool) {
	cl.checker.Noted(check.S13)
	lacks := func(other int) bool { m := cl.c.Machine(other); return m == nil || !m.SharedHas(d.dot) }
	if cl.all && slices.ContainsFunc(d.owed, lacks) {
		cl.checker.Fail(check.S13, slot, "it has forgotten the deletion of %q, which a member that counts has not got", d.key)
	}
	m := cl.c.Machine(slot)
	for writer, dot := range d.earlier {
		v, _ := m.Lookup(dot.Origin)
		tookPart := dot != wire.Dot{} && v.Claim.Epoch == dot.Epoch && cl.c.StateOf(slot, writer) == member.Alive
		if held && tookPart && !m.SharedHas(dot) {
			cl.checker.Fail(check.S13, slot, "it has forgotten the deletion of %q, and lacks an earlier write of a live member", d.key)
		}
	}
}

// keepsAll reports whether all members count until the end of a schedule, for all others and however long they are away.
func (s *Schedule) keepsAll() bool {
	retires := slices.ContainsFunc(s.Workload, func(w Write) bool { return w.Do == retire })
	forgets := s.buggified(shortRetention) || s.buggified(forgetSoon) || s.buggified(tightMembers)
	return !retires && !forgets && !slices.ContainsFunc([]Op{Leave, Wipe, Replace, Jump}, s.uses)
}

// cleanupTime is how long a cluster without faults may take to forget its deletions: several rounds.
const cleanupTime = 10 * time.Minute
