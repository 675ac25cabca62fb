package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Members keep a broadcast for one window. A node that was away for longer cannot get all that it
// missed, but must report how many broadcasts it missed. So it asks some of the others for the last
// number of every origin, including origins that have published nothing since, and epochs that have
// ended.

// absences is what this node knows of members that it could not reach for some time.
type absences struct {
	*common
	links *links

	// absent has the members that were or are absent.
	absent map[member.NodeID]absence
	// until ends the period in which broadcasts that other members know of but no longer keep are
	// counted as missed. since is the earliest time from which members that are back may lack
	// broadcasts.
	until, since member.Time
	// back are members that this node can reach again. It asks some of them what it has missed.
	// asks is the number of requests still to send, and askAt is the time of the next one.
	back  []member.NodeID
	asks  int
	askAt member.Time
}

// absence says from which time on a member may lack broadcasts, and until when that matters.
type absence struct{ since, until member.Time }

const (
	// asksAfterAbsence is how many members are asked, a second apart. Each of them knows as much as
	// the others on its side of the partition. The second and the third are asked in case an answer
	// is lost.
	asksAfterAbsence = 3
	askEvery         = time.Second
	// absenceMatters is the length of the period after a member's return in which members exchange
	// the last numbers of broadcasts that are no longer kept, and count these broadcasts as missed.
	absenceMatters = 30 * time.Second
	// dropPatience is how long this node waits for missing broadcasts after a peer has said that it
	// no longer keeps them, since another peer may still have them. It equals the time needed to
	// ask asksAfterAbsence members.
	dropPatience = asksAfterAbsence * askEvery
	// backMax bounds the length of absences.back.
	backMax = 64
)

// lost is [Machine.Lost].
func (ab *absences) lost(now member.Time, id member.NodeID) {
	if ab.absent == nil {
		ab.absent = make(map[member.NodeID]absence)
	}
	ab.absent[id] = absence{since: now.Add(-ab.cfg.Timing.Window), until: member.Never}
}

// returned is [Machine.Returned].
func (ab *absences) returned(now member.Time, id member.NodeID) {
	a, lost := ab.absent[id]
	if !lost {
		return
	}
	a.until = now.Add(absenceMatters)
	ab.absent[id] = a
	if !ab.wasAway(now) || a.since < ab.since {
		ab.since = a.since
	}
	ab.catchUp(now, id)
}

// woke is [Machine.Woke].
func (ab *absences) woke(now member.Time, elapsed time.Duration) {
	if elapsed < ab.cfg.Timing.Window/2 {
		return
	}
	for range asksAfterAbsence {
		if ab.randomPeers(1) == 1 {
			ab.catchUp(now, ab.picked[0].ID)
		}
	}
}

// catchUp adds a member that can tell what this node has missed.
func (ab *absences) catchUp(now member.Time, id member.NodeID) {
	if ab.asks == 0 {
		ab.back = ab.back[:0]
		ab.askAt = now.Add(askEvery) // others may be back as well by then
	}
	ab.asks = asksAfterAbsence
	ab.countMissed(now)
	if len(ab.back) < backMax {
		ab.back = append(ab.back, id)
	} else {
		ab.back[draw.Below(ab.cfg.Rand, backMax)] = id
	}
}

// tick asks one of the members that are back, if it is time to.
func (ab *absences) tick(now member.Time) {
	if ab.asks == 0 || now < ab.askAt {
		return
	}
	if p := ab.livePeer(ab.back[draw.Below(ab.cfg.Rand, len(ab.back))]); p != nil {
		ab.links.tell(ab.links.linkTo(*p), ab.links.msg.digest.begin().message(wire.Heard{Ask: true}))
	}
	ab.asks--
	ab.askAt = now.Add(askEvery)
}

// due returns when to call tick.
func (ab *absences) due() member.Time {
	if ab.asks == 0 {
		return member.Never
	}
	return ab.askAt
}

// countMissed lets this node count broadcasts as missed that no member keeps any more.
func (ab *absences) countMissed(now member.Time) { ab.until = now.Add(absenceMatters) }

// forget is [Machine.Forget].
func (ab *absences) forget(id member.NodeID) { delete(ab.absent, id) }

// wasAway reports whether this node may have missed broadcasts that no member keeps any more.
func (ab *absences) wasAway(now member.Time) bool { return now < ab.until }

// absentSince returns the time from which on a peer may lack broadcasts that are no longer kept;
// false if it was not away lately. If this node itself was cut off, any peer may lack some,
// since members that have started on the other side were never reported lost here.
func (ab *absences) absentSince(now member.Time, id member.NodeID) (member.Time, bool) {
	a, lost := ab.absent[id]
	if lost && now >= a.until {
		delete(ab.absent, id)
		lost = false
	}
	if !lost {
		return ab.since, ab.wasAway(now)
	}
	return a.since, true
}
