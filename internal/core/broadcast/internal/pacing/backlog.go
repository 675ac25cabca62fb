package pacing

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// TimeoutMin and TimeoutMax bound the wait for a chunk or for its ack.
	TimeoutMin = 500 * time.Millisecond
	TimeoutMax = 10 * time.Second
	// gapsMax is after how many times the usual gap between chunks the missing ones count as lost.
	gapsMax = 32
)

// Backlog tells a receiver that its senders have more chunks for it than its link has taken so far. Pulling those chunks
// would only add copies to the queue. A backlog ends at most [TimeoutMax] after the last chunk.
type Backlog struct {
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
func (b *Backlog) patience() time.Duration {
	return min(max(gapsMax*b.gap, 2*b.delay, TimeoutMin), TimeoutMax)
}

// OnPushed notes a chunk that was not asked for. age is how long it had waited when it was sent, and first says
// whether it is the first of its broadcast here.
func (b *Backlog) OnPushed(now member.Time, age time.Duration, first bool) {
	if gap := now.Sub(b.last); b.last != 0 && (gap <= max(age, queueMax) || (!first && b.gaps < gapsMax)) {
		b.gaps = min(b.gaps+1, gapsMax)
		b.gap += (gap - b.gap) / time.Duration(b.gaps)
	}
	// One slow delegate must not keep this node from asking others, so a single long gap counts little.
	if b.patience() > TimeoutMin {
		b.until = now.Add(b.patience())
	}
	if b.last == 0 || now.Sub(b.last) >= TimeoutMin {
		b.burst = now
	}
	b.last, b.split = now, !first
}

// burstMax is for how long chunks that keep coming count as a burst. Steady writes must not hold off anti-entropy.
const burstMax = 10 * time.Second

// InBurst reports whether a burst of chunks is arriving. incomplete says that some broadcast still lacks chunks.
// Broadcasts of one chunk are no burst.
func (b *Backlog) InBurst(now member.Time, incomplete bool) bool {
	several := b.split || incomplete
	return several && now.Sub(b.last) < TimeoutMin && now.Sub(b.burst) < burstMax
}

// OnFirstChunk records how long the first chunk of a broadcast has waited for the link, at least.
func (b *Backlog) OnFirstChunk(delay time.Duration) { b.delay = delay }

// Until returns the time before which no chunks should be pulled.
func (b *Backlog) Until() member.Time { return b.until }
