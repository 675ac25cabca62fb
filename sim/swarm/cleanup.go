package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim/check"
	"github.com/hearsay-gossip/hearsay/wire"
)

// cleanup checks that no node forgets a deletion before the members have it (S13). An audit repairs most of the harm
// that this does, so the oracle sees it only in rare schedules.
type cleanup struct {
	*play
	roster *roster

	deletions []*deletion
	all       bool // no member has ceased to count so far, or may have
}

// deletion is one that the members must all get before any forgets it.
type deletion struct {
	key string
	dot wire.Dot
	// owed are the slots that all running nodes listed as alive at its time, and that have not got it or restarted since.
	owed []int
	// bound are the slots that listed them then, and have not restarted since.
	bound []int
}

// deleted notes a deletion.
func (cl *cleanup) deleted(key string, dot wire.Dot) {
	d := &deletion{key: key, dot: dot}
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
	for _, d := range cl.deletions {
		is := func(other int) bool { return other == slot }
		d.owed, d.bound = slices.DeleteFunc(d.owed, is), slices.DeleteFunc(d.bound, is)
	}
}

// stepped checks a node whose facts have changed.
func (cl *cleanup) stepped(slot int) {
	m := cl.c.Machine(slot)
	for _, d := range cl.deletions {
		if len(d.owed) == 0 || !m.SharedHas(d.dot) {
			continue
		}
		d.owed = slices.DeleteFunc(d.owed, func(other int) bool { return other == slot })
		if !slices.Contains(d.bound, slot) || !m.SharedForgotten(d.key, d.dot) {
			continue
		}
		cl.checker.Noted(check.S13)
		if slices.ContainsFunc(d.owed, func(other int) bool { return cl.lacks(other, d) }) {
			cl.checker.Fail(check.S13, slot, "it has forgotten the deletion of %q, which a member that counts has not got", d.key)
		}
	}
}

// lacks reports whether a slot lacks a deletion, and counts for all nodes.
func (cl *cleanup) lacks(slot int, d *deletion) bool {
	if m := cl.c.Machine(slot); m != nil && m.SharedHas(d.dot) {
		return false
	}
	return cl.all
}

// keepsAll reports whether all members count until the end of a schedule, for all others and however long they are away.
func (s *Schedule) keepsAll() bool {
	retires := slices.ContainsFunc(s.Workload, func(w Write) bool { return w.Do == retire })
	forgets := s.buggified(shortRetention) || s.buggified(forgetSoon) || s.buggified(tightMembers)
	return !retires && !forgets && !slices.ContainsFunc([]Op{Leave, Wipe, Replace, Jump}, s.uses)
}

// cleanupTime is how long a cluster without faults may take to forget its deletions: several rounds.
const cleanupTime = 10 * time.Minute
