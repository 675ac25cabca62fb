package shard

import (
	"cmp"
	"slices"
)

// term is one attempt of a run to own a shard.
type term struct{ N, Run uint64 }

func (t term) before(other term) bool {
	return cmp.Or(cmp.Compare(t.N, other.N), cmp.Compare(t.Run, other.Run)) < 0
}

// shard is what a member knows of one shard. All methods in this file need the host's mu.
type shard struct {
	index int
	*replica
	complete bool // the copy descends from the shard's beginning, so a key that it lacks is missing
	promised term // earlier terms are refused
	// pen is the last dot of a writer that only this member may continue, or zero. It is usable if the copy has that dot.
	pen dot

	lead      *lead // set while this member serves the shard, in the promised term
	following bool  // the copy is a state that the owner has had in the promised term

	lanes []*lane // of this member's writes, while they are not in use

	confirmed bool   // the owner has answered the last report; see [host.sendReport]
	edition   uint64 // counts the events that make an answer to a report obsolete
}

// lead is the state of an owner during one term.
type lead struct {
	followers []*follower
	waiters   []waiter // ordered by n
}

// waiter is a call that waits until a follower has the owner's changes up to number n. It gets false if the term ends first.
type waiter struct {
	n      uint64
	secure chan bool
}

// isSecure reports whether the owner's changes up to number n are at a second member, or need not be. If a follower in
// another zone is not known to need a snapshot, only such a follower counts, so that the loss of a zone loses no acknowledged write.
func (l *lead) isSecure(n uint64) bool {
	spansZones := slices.ContainsFunc(l.followers, func(f *follower) bool { return f.peer.otherZone && (f.state == appointed || f.state == current) })
	counts := func(f *follower) bool { return f.has(n) && (f.peer.otherZone || !spansZones) }
	return len(l.followers) == 0 || slices.ContainsFunc(l.followers, counts)
}

// allHave reports whether all followers have the owner's changes up to number n.
func (l *lead) allHave(n uint64) bool {
	return !slices.ContainsFunc(l.followers, func(f *follower) bool { return !f.has(n) })
}

// release ends the waits that are over.
func (l *lead) release() {
	for len(l.waiters) > 0 && l.isSecure(l.waiters[0].n) {
		l.waiters[0].secure <- true
		l.waiters = l.waiters[1:]
	}
}

// isBackedUp reports whether writes must wait, because the followers that count have not taken many earlier ones.
func (s *shard) isBackedUp() bool {
	return slices.ContainsFunc(s.lead.followers, func(f *follower) bool {
		return f.backlogBytes > s.bytes+backlogMax && !s.lead.isSecure(s.pen.N)
	})
}

func (s *shard) unconfirm() {
	s.confirmed = false
	s.edition++
}

// promise moves a shard to a term that is not before the promised one.
func (h *host) promise(s *shard, t term) {
	if s.promised != t {
		h.resign(s)
		s.promised, s.following = t, false
		s.unconfirm()
	}
}

// resign stops serving a shard. If this member should own it, it then claims it again.
func (h *host) resign(s *shard) {
	if s.lead == nil {
		return
	}
	for _, w := range s.lead.waiters {
		w.secure <- false
	}
	for _, f := range s.lead.followers {
		f.dismiss()
	}
	s.lead.waiters, s.lead = nil, nil
	h.notify()
}

// reassign adapts a shard to a new layout.
func (h *host) reassign(s *shard) {
	s.unconfirm()
	switch {
	case s.lead == nil:
	case h.layout.owner(s) != h.run, !s.complete: // a new claim may find a complete copy, or that there is none
		h.resign(s)
	default:
		h.appointFollowers(s)
	}
}

// appointFollowers gives a shard that this member serves the followers of the layout.
func (h *host) appointFollowers(s *shard) {
	before := s.lead.followers
	s.lead.followers = nil
	for _, run := range h.layout.homes[s.index][1:] {
		p := h.peers[run]
		if i := slices.IndexFunc(before, func(f *follower) bool { return f.peer == p && f.state != dismissed }); i >= 0 {
			s.lead.followers = append(s.lead.followers, before[i])
			before = slices.Delete(before, i, i+1)
		} else {
			s.lead.followers = append(s.lead.followers, newFollower(s, p))
		}
	}
	for _, f := range before {
		f.dismiss()
	}
	s.lead.release()
}

// edit runs a function that changes the copy of a shard, and accounts for its memory.
func (h *host) edit(s *shard, f func()) {
	before := s.bytes
	f()
	h.account(s.bytes - before)
}

// isPlaced reports whether the shard is known to have an owner and all its copies.
func (s *shard) isPlaced() bool {
	if s.lead != nil {
		return s.lead.allHave(0)
	}
	return s.confirmed
}

// isSettled reports whether the shard is placed, and this member lacks nothing of it that it should have.
func (s *shard) isSettled() bool {
	isHome := s.lead != nil || s.following
	return s.isPlaced() && (s.complete || !isHome)
}
