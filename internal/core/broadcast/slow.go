package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/pacing"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/reliable"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Every member passes on some chunks of every large broadcast, so one that is slow or dead would delay them all.
// A timeout cannot tell that early, since it has to allow for this node's own uplink. A comparison with the other
// peers can.

// slowMemory is how long a slow peer is spared from passing chunks on.
const slowMemory = time.Minute

// holdsUp reports whether others wait for a piece, since its receiver has to pass it on.
func holdsUp(p *piece) bool {
	return p.Item.kind == relayPiece && p.Item.delegate && !p.Item.orphan && (p.State() == reliable.Queued || p.State() == reliable.Sent)
}

// relieve gives the spans of a peer's chunks to others, if one of the chunks shows the peer to be slow.
func (tr *tree) relieve(now member.Time, l *link, p *piece) {
	if !holdsUp(p) || now.Sub(p.LastSent()) < tr.links.pace.Limit() || (tr.isBacklogged() && !l.isNarrow(now)) {
		return
	}
	if now >= l.slowUntil && tr.manyAreSlow(now) {
		return
	}
	l.slowUntil = now.Add(slowMemory)
	lane := &l.lanes[wire.LaneBulk]
	for _, p := range lane.All() {
		if holdsUp(p) {
			tr.passOn(now, l, p)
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
	if tr.cfg.Superseded != nil && lane.Waiting() > 0 && lane.slow {
		patience = pacing.SlowMin
	}
	blocks := tr.holdsPublisher(now, l)
	if blocks {
		patience /= 4
	}
	for n, p := range lane.Unsent() {
		switch {
		case p.State() != reliable.Queued || p.Item.kind != relayPiece:
		case blocks && p.Item.passesOn() && p.Item.broadcast.kept: // it takes none of the publisher's room
		case p.Item.broadcast.kept && !tr.cfg.Batched && !blocks, now.Sub(p.Item.broadcast.born) < patience && now >= lane.spared:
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
	for n, p := range lane.Unsent() {
		if p.State() == reliable.Queued && p.Item.kind == relayPiece {
			tr.handouts.settle(now, p, 0)
			tr.leave(now, l, n)
		}
	}
}
