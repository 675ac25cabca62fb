package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/pacing"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// narrowTimes is how many times longer than on most other lanes a slow sample of [pacing.Throughput] takes.
const narrowTimes = 4

// isNarrow reports whether the peer has lately taken chunks at a small part of the rate of most others.
func (l *link) isNarrow(now member.Time) bool {
	return l.throughput.Narrow() && now < l.slowUntil
}

// holdsPublisher reports whether a peer is narrow, and the messages in flight leave no room for another of their size.
// What the peer has just acknowledged does not count as room.
func (tr *tree) holdsPublisher(now member.Time, l *link) bool {
	own := &tr.receipts.own
	return l.isNarrow(now) && !tr.receipts.admits(own.bytes/max(own.count, 1)+2*wire.ChunkSize)
}

// sampleThroughput takes the ack of a chunk, before its lane does.
func (ls *links) sampleThroughput(now member.Time, l *link, p *piece) {
	if ls.cfg.Batched {
		return
	}
	t, lane := &l.throughput, &l.lanes[wire.LaneBulk]
	sample, ok := t.OnAck(now.Sub(max(lane.LastAck(), p.FirstSent())), p.Bytes())
	if !ok {
		return
	}
	keepsUp := lane.InFlight() < pacing.SampleBytes && lane.Waiting() == 0 // then the time is that of round trips
	if keepsUp || sample < max(pacing.SlowMin, narrowTimes*ls.cfg.Congestion.Peers.Shortest(l.peer.ID)) || !ls.fewTake(now, sample/narrowTimes) {
		t.OnQuickSample()
		return
	}
	t.OnSlowSample()
	if t.Narrow() {
		l.slowUntil = now.Add(slowMemory)
	}
}

// fewTake reports whether only one peer, or at most a quarter, needs a time or more for a sample, and as many have lately been quicker.
func (ls *links) fewTake(now member.Time, limit time.Duration) bool {
	quick, slow := 0, 0
	for _, l := range ls.all {
		lane, t := &l.lanes[wire.LaneBulk], &l.throughput
		waits := lane.InFlight() > 0 && min(lane.delay(now), now.Sub(lane.LastAck())) >= narrowTimes*limit/2
		switch {
		case t.Mean() == 0, now.Sub(lane.LastAck()) >= slowMemory:
		case t.Mean() >= limit, waits:
			slow++
		default:
			quick++
		}
	}
	return quick >= max(slow, 1) && slow <= max(ls.others()/4, 1)
}
