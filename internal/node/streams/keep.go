package streams

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/reuse"
	"github.com/hearsay-gossip/hearsay/internal/node/drops"
	"github.com/hearsay-gossip/hearsay/member"
)

// A link that both ends have agreed to keep rests when it would otherwise be closed as idle. It may break unnoticed
// then, as when the peer's host restarts. So no frame is written to it before the peer has answered a signal. Without
// an answer the frames move to a new link. The simulator does not model the delay of that test.
//
// The callers of all methods in this file hold the pool's lock.

// linkState says whether frames may be written to an open link.
type linkState uint8

const (
	active  linkState = iota
	resting           // it is idle, and still needed
	waking            // frames wait for the answer to a signal
)

// A link may take as long to wake as its handshake took, which had several round trips, but at least wakeMin.
// TCP retransmits a lost segment within that time.
const wakeMin = 300 * time.Millisecond

// noteData notes that data is sent on a link, and asks the peer to keep the link if it was needed after a pause.
func (l *link) noteData(peer member.NodeID) {
	s := l.pool
	l.carried = time.Now()
	pause, again := s.history.Note(member.Time(time.Since(s.began)), peer)
	if !again || pause < idleDialled || !l.reserve(reuse.After(pause)) {
		return
	}
	if !l.kept {
		l.tell(signalKeep)
	}
}

// grantKeep answers a peer that wants to keep the link. The end that has asked first decides for how long.
func (l *link) grantKeep() {
	if l.keepFor > 0 || l.reserve(reuse.KeepMax) {
		l.kept = true
		l.tell(signalKept)
	}
}

// reserve counts a link among the kept ones, for at least some time, and reports whether it could. A join and a
// fresh probe must find no old link of their kind.
func (l *link) reserve(d time.Duration) bool {
	s := l.pool
	if l.keepFor == 0 {
		oneOff := l.dialled && (l.to.fresh || l.to.to.IsZero())
		if oneOff || l.closed || s.reserved == reuse.KeptMax {
			return false
		}
		s.reserved++
		l.carried = time.Now()
	}
	l.keepFor = max(l.keepFor, d)
	return true
}

// mayRest reports whether a silent link is still needed, and does not hang in a frame.
func (l *link) mayRest() bool { return l.restTime() > 0 && !l.writing && l.arriving.IsZero() }

// restTime returns for how long a link is kept, or may have a large frame in the system's buffer. A report of
// progress to a closed socket would discard that. A peer that has the whole frame closes the link sooner.
func (l *link) restTime() time.Duration {
	left := time.Until(l.wroteLarge.Add(stallMax))
	if l.kept {
		left = max(left, time.Until(l.carried.Add(l.idleAfter+l.keepFor)))
	}
	return left
}

// awaitsClose reports whether a link rests only to let its peer close first. It takes no frames, since that may happen at any time.
func (l *link) awaitsClose() bool { return l.state == resting && !l.kept }

// setAside frees the destination of a dialled link for another one. The link stays open, and counts towards dialledMax: its
// peer still takes it for active, and is likely to write just when this node does.
func (l *link) setAside() {
	s := l.pool
	delete(s.dialled, l.to)
	l.to.aside = l
	s.dialled[l.to] = l
}

func (l *link) becomeResting() {
	l.state = resting
	l.timer.Reset(l.restTime())
}

// becomeWaking tests a resting link. to is where to dial if that fails.
func (l *link) becomeWaking(to destination) {
	l.state = waking
	l.fallback = to
	l.used = time.Now()
	l.timer.Reset(max(l.handshake, wakeMin))
	l.tell(signalKeep)
}

func (l *link) becomeActive() {
	l.state = active
	l.touch()
	l.startWriting()
}

// endWaking gives up a link that has not answered in time. It stays open for now: its peer may only be slow, and then takes it for active.
func (l *link) endWaking() {
	keepFor := l.keepFor
	l.pool.reserved--
	l.state, l.kept, l.keepFor = resting, false, 0
	l.timer.Reset(idleAccepted)
	l.redial(keepFor)
}

// redial moves the frames of a link that did not wake to another one, which is kept in its place.
func (l *link) redial(keepFor time.Duration) {
	s := l.pool
	next := s.linkTo(l.fallback)
	waiting := l.queue
	l.queue = queue{}
	s.queued -= waiting.bytes()
	if next == nil {
		s.cfg.Drops.AddSome(drops.StreamLimit, waiting.len())
		return
	}
	if next.reserve(keepFor) {
		next.tell(signalKeep)
	}
	for c := range classes {
		for _, f := range waiting.of[c].queue {
			next.enqueue(c, f)
		}
	}
}
