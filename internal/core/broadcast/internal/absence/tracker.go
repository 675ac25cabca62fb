// Package absence decides when to tell a member about broadcasts that are no longer retained.
//
// A node that was away for longer than the retention time cannot get everything that it missed, but must report how
// many broadcasts it missed. Members that meet, again or for the first time, therefore send each other a digest with the
// last number of every origin. That includes origins that have published nothing since, and epochs that have ended.
package absence

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/member"
)

// Tracker remembers which members were unreachable, and schedules the meetings with them.
//
// A digest may be lost, so each meeting is due twice, and is held again if the member answers its first probe only
// afterwards. At most meetingsMax meetings are pending, however many members return at once.
type Tracker struct {
	retention time.Duration
	rand      *rand.Rand

	// absent has the members that were or are absent.
	absent map[member.NodeID]absence
	// until ends the period after a return in which this node may have been the one that was cut
	// off. since is the earliest time from which members that are back may lack broadcasts.
	until, since member.Time
	// meetings are the members to which a digest is still to be sent.
	meetings []Meeting
	// owed has Meeting.Since for each member that has answered no probe since a meeting was planned.
	// A member can be heard while it hears nothing, and then gets none of the digests.
	owed map[member.NodeID]member.Time
}

// New returns a tracker for a cluster whose members retain broadcasts for the given time.
func New(retention time.Duration, random *rand.Rand) Tracker {
	return Tracker{retention: retention, rand: random}
}

// absence says from which time on a member may lack broadcasts, and until when that matters.
type absence struct{ since, until member.Time }

// Meeting is a member that is to be told of all broadcasts that came after a time.
type Meeting struct {
	ID       member.NodeID
	Since    member.Time
	at       member.Time // when to tell it
	repeated bool        // it was told once
}

const (
	// meetingsMax is about how many members tell one that arrives, however large the cluster is.
	// It is also the most that this node tells at a time. Those that learn something pass it on.
	meetingsMax = 8
	// meetingDelay lets the records of the other side arrive first. The digest is sent again after
	// meetingRepeat, since it may get lost, or the member may still list this node as dead.
	meetingDelay  = 500 * time.Millisecond
	meetingRepeat = 2 * time.Second
	// absenceMatters is the length of the period after a member's return in which answers to it
	// include the last numbers of broadcasts that are no longer kept.
	absenceMatters = 30 * time.Second
	// noticeMax is how long the smaller side of a partition may take to declare a member dead.
	noticeMax = 5 * time.Minute
	// Ever is a time before all others.
	Ever = -member.Never
)

// CutSince returns the time from which on members may lack broadcasts, if a cut is noticed now.
func (t *Tracker) CutSince(now member.Time) member.Time {
	return now.Add(-t.retention - noticeMax)
}

// Lost records that a member was declared dead.
func (t *Tracker) Lost(now member.Time, id member.NodeID) {
	if t.absent == nil {
		t.absent = make(map[member.NodeID]absence)
	}
	since := t.CutSince(now)
	if a, lost := t.absent[id]; lost && now < a.until { // it may not have been told since its last absence
		since = a.since
	}
	t.absent[id] = absence{since: since, until: member.Never}
}

// Returned takes note that a member is live, and reports whether it was declared dead. If so, this
// node may have been the one that was cut off. live is the number of live members.
func (t *Tracker) Returned(now member.Time, id member.NodeID, live int) bool {
	a, lost := t.absent[id]
	if !lost || a.until != member.Never {
		return false
	}
	a.until = now.Add(absenceMatters)
	t.absent[id] = a
	t.WasAwaySince(now, a.since)
	t.MayMeet(now, id, a.since, live)
	return true
}

// Woke records that this node did not run for some time. If that was long enough to miss broadcasts for good, it returns
// true, and the time from which broadcasts may be missing. The caller should then meet some members.
func (t *Tracker) Woke(now member.Time, elapsed time.Duration) (since member.Time, away bool) {
	if elapsed < t.retention/2 {
		return 0, false
	}
	since = now.Add(-elapsed - t.retention)
	t.WasAwaySince(now, since)
	return since, true
}

// WasAwaySince takes note that this node and others may have missed each other's broadcasts.
func (t *Tracker) WasAwaySince(now, since member.Time) {
	if !t.wasAway(now) || since < t.since {
		t.since = since
	}
	t.until = now.Add(absenceMatters)
}

// MayMeet calls Meet with a probability that makes about meetingsMax of the live members do so.
func (t *Tracker) MayMeet(now member.Time, id member.NodeID, since member.Time, live int) {
	if live <= meetingsMax || draw.Below(t.rand, live) < meetingsMax {
		t.Meet(now, id, since)
	}
}

// Meet plans to tell a member of all broadcasts that came after a time: soon, and again when it has
// shown that it hears this node.
func (t *Tracker) Meet(now member.Time, id member.NodeID, since member.Time) {
	if t.owed == nil {
		t.owed = make(map[member.NodeID]member.Time)
	}
	if earlier, owed := t.owed[id]; owed {
		since = min(since, earlier)
	}
	t.owed[id] = since
	t.plan(now, id, since)
}

// AwaitsAnswer reports whether a member has answered no probe since a meeting with it was planned.
func (t *Tracker) AwaitsAnswer(id member.NodeID) bool {
	_, owed := t.owed[id]
	return owed
}

// Answered takes note that an awaited member has answered a probe. If all digests of its meeting were sent
// before that, the meeting is held again.
func (t *Tracker) Answered(now member.Time, id member.NodeID) {
	since := t.owed[id]
	delete(t.owed, id)
	if t.meetingWith(id) < 0 {
		t.plan(now, id, since)
	}
}

// meetingWith returns the index of the meeting with a member; -1 if there is none.
func (t *Tracker) meetingWith(id member.NodeID) int {
	return slices.IndexFunc(t.meetings, func(m Meeting) bool { return m.ID == id })
}

// plan adds a meeting, or starts the one with the same member again.
func (t *Tracker) plan(now member.Time, id member.NodeID, since member.Time) {
	m := Meeting{ID: id, Since: since, at: now.Add(meetingDelay)}
	switch i := t.meetingWith(id); {
	case i >= 0:
		m.Since = min(since, t.meetings[i].Since)
		t.meetings[i] = m
	case len(t.meetings) < meetingsMax:
		t.meetings = append(t.meetings, m)
	default:
		t.meetings[draw.Below(t.rand, meetingsMax)] = m
	}
}

// Next returns a meeting that is due; false if there is none.
func (t *Tracker) Next(now member.Time) (Meeting, bool) {
	i := slices.IndexFunc(t.meetings, func(m Meeting) bool { return now >= m.at })
	if i < 0 {
		return Meeting{}, false
	}
	m := t.meetings[i]
	if m.repeated {
		t.meetings = slices.Delete(t.meetings, i, i+1)
	} else {
		t.meetings[i].at, t.meetings[i].repeated = now.Add(meetingRepeat), true
	}
	return m, true
}

// Due returns when the next meeting is due.
func (t *Tracker) Due() member.Time {
	at := member.Never
	for i := range t.meetings {
		at = min(at, t.meetings[i].at)
	}
	return at
}

// Forget drops the absence of a member that is no longer in the member table.
func (t *Tracker) Forget(id member.NodeID) {
	delete(t.absent, id)
	delete(t.owed, id)
}

// wasAway reports whether this node may have missed broadcasts that no member keeps any more.
func (t *Tracker) wasAway(now member.Time) bool { return now < t.until }

// AbsentSince returns the time from which on a peer may lack broadcasts that are no longer kept;
// [member.Never] if it was not away lately. If this node itself was cut off, any peer may lack some,
// since members that have started on the other side were never reported lost here.
func (t *Tracker) AbsentSince(now member.Time, id member.NodeID) member.Time {
	a, lost := t.absent[id]
	switch {
	case lost && now < a.until:
		return a.since
	case lost:
		delete(t.absent, id)
	}
	if t.wasAway(now) {
		return t.since
	}
	return member.Never
}
