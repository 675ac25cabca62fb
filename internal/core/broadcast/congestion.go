package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/reliable"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// On a slow link, chunks are late without being lost. A sender that repeated them, or a receiver that
// asked others for them, would fill the link with copies. This file has what keeps each side from that.

// chunks returns how many chunks a bulk lane has that are not acknowledged.
func (l *lane) chunks() int { return wire.Chunks(l.InFlight()) + l.Waiting() }

// full reports whether another chunk on a bulk lane would have to wait for an ack.
func (l *lane) full() bool { return l.InFlight()+l.Waiting()*wire.ChunkSize >= l.congestion.Size() }

// delay returns how long acks take on a lane, or how long the oldest piece has waited for one, if that is longer.
func (l *lane) delay(now member.Time) time.Duration {
	for _, p := range l.Sent() {
		if p.State() == reliable.Sent {
			return max(l.rtt.Mean, now.Sub(p.FirstSent()))
		}
	}
	return l.rtt.Mean
}

// queuedUntil returns until when an overdue piece on a stream counts as waiting for the link. It does
// so while the peer acknowledges the pieces before it.
func (l *lane) queuedUntil(p *piece, timeout time.Duration) member.Time {
	if l.NewestAcked() > p.LastSent() { // a later piece has arrived, so this one or its ack is lost
		return 0
	}
	return l.LastAck().Add(timeout)
}

// isBacklogged reports whether a queue before all peers explains why the chunks of messages are late.
func (s *common) isBacklogged() bool {
	return !s.cfg.Batched && s.cfg.Congestion.Gauge.State(s.now) >= congestion.Congested
}

// noteChunk notes that a chunk is sent or received. Those of writes have a window that keeps them from filling a link.
func (s *common) noteChunk(now member.Time) {
	if !s.cfg.Batched {
		s.cfg.Congestion.Streams.OnLargeMessage(now)
	}
}

// mayHold reports whether an overdue chunk may still be in its stream: no later one has arrived, and the stream has not stood still for too long.
func (l *lane) mayHold(now member.Time, p *piece, patience time.Duration) bool {
	return l.NewestAcked() <= p.FirstSent() && now.Sub(max(l.LastAck(), p.LastSent())) < patience
}

// Backlogged reports whether a burst of chunks for this node is arriving. Broadcasts of one chunk are no burst.
func (m *Machine) Backlogged(now member.Time) bool {
	return m.repairs.backlog.InBurst(now, len(m.intake.partials) > 0)
}

// OnProgress notes that the stream to a peer is slow, but works.
func (m *Machine) OnProgress(now member.Time, id member.NodeID) {
	if l := m.links.byID[id]; l != nil {
		l.movesUntil = now.Add(congestion.ProgressLasts)
	}
}
