package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Every member passes on some chunks of every large broadcast, so one that is slow or dead would delay them all.
// A timeout cannot tell that early, since it has to allow for this node's own uplink. A comparison with the other
// peers can.

const (
	// A peer is slow if a chunk takes slowTimes as long to it as to the others, and at least slowMin.
	slowTimes = 3
	slowMin   = 400 * time.Millisecond
	// coldTrips is how many round trips a chunk may take on a wide link: three for a new connection, and the rest for TCP's slow start.
	coldTrips = 8
	// slowMemory is how long a slow peer is spared from passing chunks on.
	slowMemory = time.Minute
)

// pace is how quickly chunks are acknowledged, over all peers.
type pace struct {
	last member.Time // of the last ack
	mean time.Duration
}

func (pc *pace) acked(now member.Time, elapsed time.Duration) {
	if pc.last == 0 {
		pc.mean = elapsed
	}
	pc.last, pc.mean = now, pc.mean+(min(elapsed, pc.limit())-pc.mean)/8
}

// limit returns from which time to its ack a chunk shows that the peer is slow.
func (pc *pace) limit() time.Duration { return max(slowTimes*pc.mean, slowMin) }

// isSlow reports whether an ack took much longer than the others, and than the length of its route explains.
func (pc *pace) isSlow(elapsed, roundTrip time.Duration) bool {
	return elapsed >= max(pc.limit(), coldTrips*roundTrip)
}

// holdsUp reports whether others wait for a piece, since its receiver has to pass it on.
func (p *piece) holdsUp() bool {
	return p.kind == relayPiece && p.delegate && !p.orphan && (p.state == queued || p.state == sent)
}

// relieve gives the spans of a peer's chunks to others, if one of the chunks shows the peer to be slow.
func (tr *tree) relieve(now member.Time, l *link, p *piece) {
	if !p.holdsUp() || now.Sub(p.sent) < tr.links.pace.limit() || (tr.isBacklogged() && !l.isNarrow(now)) {
		return
	}
	if now >= l.slowUntil && tr.manyAreSlow(now) {
		return
	}
	l.slowUntil = now.Add(slowMemory)
	lane := &l.lanes[wire.LaneBulk]
	for n, end := lane.first, lane.next; n != end; n++ {
		if lane.at(n).holdsUp() {
			tr.passOn(now, l, lane.at(n))
		}
	}
}

// manyAreSlow reports whether so many peers seem slow that the cause is rather this node's uplink. There, connections
// lose segments by chance, and more copies would make that worse.
func (tr *tree) manyAreSlow(now member.Time) bool {
	slow := 0
	for _, l := range tr.links.all {
		if now < l.slowUntil && tr.livePeer(l.peer.ID) != nil {
			slow++
		}
	}
	return slow > max(len(tr.links.all), min(tr.links.peak, tr.others()))/8
}

// dropLate gives up the chunks for a peer that have waited too long to be of use: the peer would not keep them. If
// contents have another way, a slow peer is left to that much earlier, and gets no chunks for a while: those that
// came in time would be parts of broadcasts that it never completes. A narrow peer that holds back the publisher is soon left
// to its pulls, too.
func (tr *tree) dropLate(now member.Time, l *link) {
	lane, patience := &l.lanes[wire.LaneBulk], tr.cfg.Timing.Window
	if tr.cfg.Superseded != nil && lane.waiting() > 0 && lane.slow {
		patience = slowMin
	}
	blocks := tr.holdsPublisher(now, l)
	if blocks {
		patience /= 4
	}
	for n, end := lane.unsent, lane.next; n != end; n++ {
		switch p := lane.at(n); {
		case p.state != queued || p.kind != relayPiece:
		case blocks && p.passesOn() && p.broadcast.kept: // it takes none of the publisher's room
		case p.broadcast.kept && !tr.cfg.Batched && !blocks, now.Sub(p.broadcast.born) < patience && now >= lane.spared:
			return
		default:
			if tr.cfg.Superseded != nil {
				lane.spared, l.slowUntil = now.Add(tr.cfg.Timing.Window), now.Add(slowMemory)
			}
			tr.handouts.settle(now, p, 0)
			tr.leave(now, l, n)
		}
	}
}

// dropQueued gives up the chunks that wait for a peer that is gone. Otherwise each would be sent, and time out in turn.
func (tr *tree) dropQueued(now member.Time, l *link) {
	lane := &l.lanes[wire.LaneBulk]
	for n, end := lane.unsent, lane.next; n != end; n++ {
		if p := lane.at(n); p.state == queued && p.kind == relayPiece {
			tr.handouts.settle(now, p, 0)
			tr.leave(now, l, n)
		}
	}
}
