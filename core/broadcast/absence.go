package broadcast

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/member"
)

// Members keep a broadcast for one window. A node that was away for longer cannot get all that it
// missed, but must report how many broadcasts it missed. So members that meet, again or for the
// first time, tell each other the last number of every origin. That includes origins that have
// published nothing since, and epochs that have ended.

// absences is what this node knows of members that it could not reach for some time.
type absences struct {
	*common

	// absent has the members that were or are absent.
	absent map[member.NodeID]absence
	// until ends the period after a return in which this node may have been the one that was cut
	// off. since is the earliest time from which members that are back may lack broadcasts.
	until, since member.Time
	// meetings are the members to which a digest is still to be sent.
	meetings []meeting
	// owed has meeting.since for each member that has answered no probe since a meeting was planned.
	// A member can be heard while it hears nothing, and then gets none of the digests.
	owed map[member.NodeID]member.Time
}

// absence says from which time on a member may lack broadcasts, and until when that matters.
type absence struct{ since, until member.Time }

// meeting is a member that is to be told of all broadcasts that came after a time.
type meeting struct {
	id       member.NodeID
	since    member.Time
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
	// dropPatience is how long this node waits for missing broadcasts after a peer has said that it
	// no longer keeps them, since another peer may still have them. It is longer than a meeting.
	dropPatience = 3 * time.Second
	// noticeMax is how long the smaller side of a partition may take to declare a member dead.
	noticeMax = 5 * time.Minute
	// ever is a time before all others.
	ever = -member.Never
)

// cutSince returns the time from which on members may lack broadcasts, if a cut is noticed now.
func (ab *absences) cutSince(now member.Time) member.Time {
	return now.Add(-ab.cfg.Timing.Window - noticeMax)
}

// lost is [Machine.Lost].
func (ab *absences) lost(now member.Time, id member.NodeID) {
	if ab.absent == nil {
		ab.absent = make(map[member.NodeID]absence)
	}
	since := ab.cutSince(now)
	if a, lost := ab.absent[id]; lost && now < a.until { // it may not have been told since its last absence
		since = a.since
	}
	ab.absent[id] = absence{since: since, until: member.Never}
}

// returned takes note that a member is live, and reports whether it was declared dead. If so, this
// node may have been the one that was cut off.
func (ab *absences) returned(now member.Time, id member.NodeID) bool {
	a, lost := ab.absent[id]
	if !lost || a.until != member.Never {
		return false
	}
	a.until = now.Add(absenceMatters)
	ab.absent[id] = a
	ab.wasAwaySince(now, a.since)
	ab.mayMeet(now, id, a.since)
	return true
}

// woke is [Machine.Woke].
func (ab *absences) woke(now member.Time, elapsed time.Duration) {
	if elapsed < ab.cfg.Timing.Window/2 {
		return
	}
	since := now.Add(-elapsed - ab.cfg.Timing.Window)
	ab.wasAwaySince(now, since)
	for i := range ab.randomPeers(2) {
		ab.meet(now, ab.picked[i].ID, since)
	}
}

// wasAwaySince takes note that this node and others may have missed each other's broadcasts.
func (ab *absences) wasAwaySince(now, since member.Time) {
	if !ab.wasAway(now) || since < ab.since {
		ab.since = since
	}
	ab.until = now.Add(absenceMatters)
}

// mayMeet calls meet with a probability that makes about meetingsMax members do so.
func (ab *absences) mayMeet(now member.Time, id member.NodeID, since member.Time) {
	if live := ab.cfg.Members.Count(); live <= meetingsMax || draw.Below(ab.cfg.Rand, live) < meetingsMax {
		ab.meet(now, id, since)
	}
}

// meet plans to tell a member of all broadcasts that came after a time: soon, and again when it has
// shown that it hears this node.
func (ab *absences) meet(now member.Time, id member.NodeID, since member.Time) {
	if ab.owed == nil {
		ab.owed = make(map[member.NodeID]member.Time)
	}
	if earlier, owed := ab.owed[id]; owed {
		since = min(since, earlier)
	}
	ab.owed[id] = since
	ab.plan(now, id, since)
}

// answered takes note that a member has answered a probe. If all digests of its meeting were sent
// before that, the meeting is held again.
func (ab *absences) answered(now member.Time, id member.NodeID) {
	since, owed := ab.owed[id]
	if !owed || ab.livePeer(id) == nil {
		return
	}
	delete(ab.owed, id)
	if ab.meetingWith(id) < 0 {
		ab.plan(now, id, since)
	}
}

// meetingWith returns the index of the meeting with a member; -1 if there is none.
func (ab *absences) meetingWith(id member.NodeID) int {
	return slices.IndexFunc(ab.meetings, func(m meeting) bool { return m.id == id })
}

// plan adds a meeting, or starts the one with the same member again.
func (ab *absences) plan(now member.Time, id member.NodeID, since member.Time) {
	m := meeting{id: id, since: since, at: now.Add(meetingDelay)}
	switch i := ab.meetingWith(id); {
	case i >= 0:
		m.since = min(since, ab.meetings[i].since)
		ab.meetings[i] = m
	case len(ab.meetings) < meetingsMax:
		ab.meetings = append(ab.meetings, m)
	default:
		ab.meetings[draw.Below(ab.cfg.Rand, meetingsMax)] = m
	}
}

// next returns a meeting that is due; false if there is none.
func (ab *absences) next(now member.Time) (meeting, bool) {
	i := slices.IndexFunc(ab.meetings, func(m meeting) bool { return now >= m.at })
	if i < 0 {
		return meeting{}, false
	}
	m := ab.meetings[i]
	if m.repeated {
		ab.meetings = slices.Delete(ab.meetings, i, i+1)
	} else {
		ab.meetings[i].at, ab.meetings[i].repeated = now.Add(meetingRepeat), true
	}
	return m, true
}

// due returns when the next meeting is due.
func (ab *absences) due() member.Time {
	at := member.Never
	for i := range ab.meetings {
		at = min(at, ab.meetings[i].at)
	}
	return at
}

// forget is [Machine.Forget].
func (ab *absences) forget(id member.NodeID) {
	delete(ab.absent, id)
	delete(ab.owed, id)
}

// wasAway reports whether this node may have missed broadcasts that no member keeps any more.
func (ab *absences) wasAway(now member.Time) bool { return now < ab.until }

// absentSince returns the time from which on a peer may lack broadcasts that are no longer kept;
// [member.Never] if it was not away lately. If this node itself was cut off, any peer may lack some,
// since members that have started on the other side were never reported lost here.
func (ab *absences) absentSince(now member.Time, id member.NodeID) member.Time {
	a, lost := ab.absent[id]
	switch {
	case lost && now < a.until:
		return a.since
	case lost:
		delete(ab.absent, id)
	}
	if ab.wasAway(now) {
		return ab.since
	}
	return member.Never
}
