package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// On a slow link, chunks are late without being lost. A sender that repeated them, or a receiver that
// asked others for them, would fill the link with copies. This file has what keeps each side from that.

const (
	// queueMax is how long chunks should wait for a link. Probes wait in the same queue.
	queueMax = 250 * time.Millisecond
	// gapsMax is after how many times the usual gap between chunks the missing ones count as lost.
	gapsMax = 16
	// bulkWindowFirst is the window before the first ack. TCP itself takes four round trips to send it.
	bulkWindowFirst = 4 * wire.ChunkSize
)

// congestion is the window of a bulk lane. It grows while acks come as quickly as they ever did, and
// shrinks when they show a queue, as in LEDBAT (RFC 6817).
type congestion struct {
	bytes   int           // 0 means bulkWindowFirst
	fastest time.Duration // the shortest time to an ack; 0: there was none
	latest  member.Time   // the latest time at which a piece was sent that is acknowledged now
}

func (c *congestion) window() int {
	if c.bytes == 0 {
		return bulkWindowFirst
	}
	return c.bytes
}

// acked adapts the window to the ack of a piece.
func (c *congestion) acked(now member.Time, p *piece) {
	c.latest = max(c.latest, p.first)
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

// queuedUntil returns until when an overdue piece on a bulk lane counts as waiting for the link. It does
// so while the peer acknowledges the pieces before it.
func (l *lane) queuedUntil(p *piece, timeout time.Duration) member.Time {
	if l.congestion.latest > p.sent { // a later piece has arrived, so this one or its ack is lost
		return 0
	}
	return l.answered.Add(timeout)
}

// backlog tells a receiver that its senders have more chunks for it than its link has taken so far.
type backlog struct {
	last   member.Time   // when a chunk came last that was not asked for
	gap    time.Duration // the mean time between such chunks
	until  member.Time   // no chunks are asked for before
	pulled member.Time   // when a chunk came last that was asked for
}

// repeatAt returns the earliest time to ask again for what has not come. While other chunks arrive that
// were asked for, it may be waiting behind them.
func (rp *repairs) repeatAt() member.Time {
	if rp.backlog.pulled == 0 {
		return 0
	}
	return rp.backlog.pulled.Add(rp.stallWait())
}

// pushed notes a chunk that was not asked for. age is how long it had waited when it was sent.
func (b *backlog) pushed(now member.Time, age time.Duration) {
	if gap := now.Sub(b.last); b.last != 0 && gap <= max(age, queueMax) { // otherwise it is the first of a broadcast
		b.gap += (gap - b.gap) / 16
	}
	// One slow delegate must not keep this node from asking others, so a single long gap counts little.
	if age >= queueMax {
		b.until = now.Add(min(max(gapsMax*b.gap, bulkTimeoutMin), bulkTimeoutMax))
	}
	b.last = now
}

// Backlogged reports whether chunks for this node wait for a slow link.
func (m *Machine) Backlogged(now member.Time) bool { return now < m.repairs.backlog.until }
