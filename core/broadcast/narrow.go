package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// throughput finds a peer behind a narrow link of its own. Such a peer must not set the pace of the others.
// Round trips do not show it while this node's link is full, too, but the rate of its acks does.
type throughput struct {
	gap    time.Duration // the mean time that the lane has taken for a chunk while it had some
	behind uint8         // acks in a row that took narrowTimes as long as on most other lanes; at most narrowAcks
}

const (
	narrowTimes = 4
	// narrowAcks makes a peer narrow. One late ack may be that of a connection which has backed off.
	narrowAcks = 2
)

// isNarrow reports whether the peer has lately taken chunks at a small part of the rate of most others.
func (l *link) isNarrow(now member.Time) bool {
	return l.throughput.behind == narrowAcks && now < l.slowUntil
}

// holdsPublisher reports whether a peer is narrow, and the messages in flight leave no room for another of their size.
// What the peer has just acknowledged does not count as room.
func (tr *tree) holdsPublisher(now member.Time, l *link) bool {
	own := &tr.receipts.own
	return l.isNarrow(now) && !tr.receipts.admits(own.bytes/max(own.count, 1)+2*wire.ChunkSize)
}

// sampleThroughput takes the ack of a chunk, before its lane does.
func (ls *links) sampleThroughput(now member.Time, l *link, p *piece) {
	t, gap := &l.throughput, now.Sub(max(l.lanes[wire.LaneBulk].answered, p.first))
	if ls.cfg.Batched {
		return
	}
	if t.gap == 0 {
		t.gap = gap
	}
	t.gap += (gap - t.gap) / 8
	switch {
	case gap == 0: // it shares its ack with the last one
	case gap >= narrowTimes*queueMax && ls.fewTake(gap/narrowTimes):
		t.behind = min(t.behind+1, narrowAcks)
	default:
		t.behind = 0
	}
	if t.behind == narrowAcks {
		l.slowUntil = now.Add(slowMemory)
	}
}

// fewTake reports whether at most a quarter of the peers take some time for a chunk, and more are known to be quicker.
func (ls *links) fewTake(gap time.Duration) bool {
	quick, slow := 0, 0
	for _, l := range ls.all {
		if l.throughput.gap >= gap {
			slow++
		} else if l.throughput.gap != 0 {
			quick++
		}
	}
	return quick > slow && 4*max(slow, 1) <= ls.others()
}
