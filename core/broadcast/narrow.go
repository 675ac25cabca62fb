package broadcast

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// throughput finds a peer behind a narrow link of its own. Such a peer must not set the pace of the others.
// Round trips do not show it while this node's link is full, too, but the rate of its acks does.
type throughput struct {
	mean   time.Duration // that the lane has taken for sampleBytes while it had chunks
	took   time.Duration // for bytes, which are the present sample
	bytes  int32
	behind uint8 // samples in a row that took narrowTimes as long as on most other lanes; at most narrowSamples
}

const (
	sampleBytes = wire.ChunkSize
	narrowTimes = 4
	// narrowSamples make a peer narrow. One slow sample may be that of a connection which has backed off.
	narrowSamples = 2
)

// isNarrow reports whether the peer has lately taken chunks at a small part of the rate of most others.
func (l *link) isNarrow(now member.Time) bool {
	return l.throughput.behind == narrowSamples && now < l.slowUntil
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
	t.took += now.Sub(max(lane.answered, p.first))
	t.bytes += p.bytes
	if t.bytes < sampleBytes || t.took == 0 {
		return
	}
	sample := t.took * sampleBytes / time.Duration(t.bytes)
	mean := cmp.Or(t.mean, sample)
	t.mean, t.took, t.bytes = mean+(sample-mean)/4, 0, 0
	keepsUp := lane.inFlight < sampleBytes && lane.waiting() == 0 // then the time is that of round trips
	if keepsUp || sample < max(slowMin, narrowTimes*ls.cfg.Congestion.Shortest(l.peer.ID)) || !ls.fewTake(now, sample/narrowTimes) {
		t.behind = 0
		return
	}
	if t.behind = min(t.behind+1, narrowSamples); t.behind == narrowSamples {
		l.slowUntil = now.Add(slowMemory)
	}
}

// fewTake reports whether only one peer, or at most a quarter, needs a time or more for a sample, and as many have lately been quicker.
func (ls *links) fewTake(now member.Time, limit time.Duration) bool {
	quick, slow := 0, 0
	for _, l := range ls.all {
		lane, t := &l.lanes[wire.LaneBulk], &l.throughput
		waits := lane.inFlight > 0 && min(lane.delay(now), now.Sub(lane.answered)) >= narrowTimes*limit/2
		switch {
		case t.mean == 0, now.Sub(lane.answered) >= slowMemory:
		case t.mean >= limit, waits:
			slow++
		default:
			quick++
		}
	}
	return quick >= max(slow, 1) && slow <= max(ls.others()/4, 1)
}
