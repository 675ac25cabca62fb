package broadcast

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// On a slow link, chunks are late without being lost. A sender that repeated them, or a receiver that
// asked others for them, would fill the link with copies. This file has what keeps each side from that.

const (
	// queueMax is how long chunks should wait for a link. Probes wait in the same queue.
	queueMax = 250 * time.Millisecond
	// gapsMax is after how many times the usual gap between chunks the missing ones count as lost.
	gapsMax = 32
	// bulkWindowFirst is the window before the first ack. TCP itself takes four round trips to send it.
	bulkWindowFirst = 4 * wire.ChunkSize
)

// ledbat is the window of a bulk lane. It grows while acks come as quickly as they ever did, and
// shrinks when they show a queue, as in LEDBAT (RFC 6817).
type ledbat struct {
	bytes   int           // 0 means bulkWindowFirst
	fastest time.Duration // the shortest time to an ack; 0: there was none
}

func (c *ledbat) window() int { return cmp.Or(c.bytes, bulkWindowFirst) }

// acked adapts the window to the ack of a piece.
func (c *ledbat) acked(now member.Time, p *piece) {
	elapsed := now.Sub(p.first)
	if c.fastest == 0 || elapsed < c.fastest {
		c.fastest = elapsed
	}
	if elapsed < c.fastest+queueMax {
		c.bytes = min(c.window()+int(p.bytes), bulkWindow)
	} else {
		c.bytes = max(c.window()-int(p.bytes)/2, 2*wire.ChunkSize)
	}
}

// chunks returns how many chunks a bulk lane has that are not acknowledged.
func (l *lane) chunks() int { return wire.Chunks(l.inFlight) + l.waiting() }

// full reports whether another chunk on a bulk lane would have to wait for an ack.
func (l *lane) full() bool { return l.inFlight+l.waiting()*wire.ChunkSize >= l.congestion.window() }

// delay returns how long acks take on a lane, or how long the oldest piece has waited for one, if that is longer.
func (l *lane) delay(now member.Time) time.Duration {
	for n := l.first; n != l.unsent; n++ {
		if p := l.at(n); p.state == sent {
			return max(l.rtt.Mean, now.Sub(p.first))
		}
	}
	return l.rtt.Mean
}

// queuedUntil returns until when an overdue piece on a stream counts as waiting for the link. It does
// so while the peer acknowledges the pieces before it.
func (l *lane) queuedUntil(p *piece, timeout time.Duration) member.Time {
	if l.latest > p.sent { // a later piece has arrived, so this one or its ack is lost
		return 0
	}
	return l.answered.Add(timeout)
}

// isBacklogged reports whether a queue before all peers explains why the chunks of messages are late.
func (s *common) isBacklogged() bool {
	return !s.cfg.Batched && s.cfg.Congestion.State(s.now) >= congestion.Congested
}

// noteChunk notes that a chunk is sent or received. Those of writes have a window that keeps them from filling a link.
func (s *common) noteChunk(now member.Time) {
	if !s.cfg.Batched {
		s.cfg.Congestion.OnLargeMessage(now)
	}
}

// mayHold reports whether an overdue chunk may still be in its stream: no later one has arrived, and the stream has not stood still for too long.
func (l *lane) mayHold(now member.Time, p *piece, patience time.Duration) bool {
	return l.latest <= p.first && now.Sub(max(l.answered, p.sent)) < patience
}

// backlog tells a receiver that its senders have more chunks for it than its link has taken so far.
type backlog struct {
	last  member.Time   // when a chunk came last that was not asked for
	split bool          // it was not the first of its broadcast
	gap   time.Duration // the mean time between such chunks
	gaps  int           // of which that is the mean, up to gapsMax
	delay time.Duration // how long the first chunk of the latest broadcast has waited for the link, at least
	burst member.Time   // since when they have come without a pause
	until member.Time   // no chunks are asked for before
}

// patience returns for how long no chunk may come although more are on their way. Connections share a link, so
// their chunks arrive in bunches.
func (b *backlog) patience() time.Duration {
	return min(max(gapsMax*b.gap, 2*b.delay, bulkTimeoutMin), bulkTimeoutMax)
}

// pushed notes a chunk that was not asked for. age is how long it had waited when it was sent, and first says
// whether it is the first of its broadcast here.
func (b *backlog) pushed(now member.Time, age time.Duration, first bool) {
	if gap := now.Sub(b.last); b.last != 0 && (gap <= max(age, queueMax) || (!first && b.gaps < gapsMax)) {
		b.gaps = min(b.gaps+1, gapsMax)
		b.gap += (gap - b.gap) / time.Duration(b.gaps)
	}
	// One slow delegate must not keep this node from asking others, so a single long gap counts little.
	if b.patience() > bulkTimeoutMin {
		b.until = now.Add(b.patience())
	}
	if b.last == 0 || now.Sub(b.last) >= bulkTimeoutMin {
		b.burst = now
	}
	b.last, b.split = now, !first
}

// burstMax is for how long chunks that keep coming count as a burst. Steady writes must not hold off anti-entropy.
const burstMax = 10 * time.Second

// Backlogged reports whether a burst of chunks for this node is arriving. Broadcasts of one chunk are no burst.
func (m *Machine) Backlogged(now member.Time) bool {
	b := &m.repairs.backlog
	several := b.split || len(m.intake.partials) > 0
	return several && now.Sub(b.last) < bulkTimeoutMin && now.Sub(b.burst) < burstMax
}

// OnProgress notes that the stream to a peer is slow, but works.
func (m *Machine) OnProgress(now member.Time, id member.NodeID) {
	if l := m.links.byID[id]; l != nil {
		l.movesUntil = now.Add(congestion.ProgressLasts)
	}
}
