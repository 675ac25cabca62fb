package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Load tells whether this node sends enough to cause a queue. Cross traffic also makes the round trip grow step by
// step, and throttling a trickle of messages beside it gains nothing.
//
// It models the slowest supported link, so an even flow below loadRate is never heavy.
type Load struct {
	period  time.Duration
	carried member.Time  // when that link would have carried all pieces so far
	heavy   effect.Timer // they would recently have waited there for loadQueue
}

const (
	// loadRate is in bytes a second: the 32 kbit/s that each member needs, less a quarter for probes and repair.
	loadRate  = 3000
	loadQueue = time.Second
	// pieceOverhead is the bytes of a packet's headers and of its ack.
	pieceOverhead = 150
)

// NewLoad returns the estimator of a node that has sent nothing.
func NewLoad(period time.Duration) Load { return Load{period: period} }

// OnSent records that a piece was sent.
func (l *Load) OnSent(now member.Time, bytes int) {
	l.carried = max(l.carried, now).Add(time.Duration(bytes+pieceOverhead) * time.Second / loadRate)
	if full := now.Add(loadQueue); l.carried > full {
		l.carried = full
		l.heavy.Start(now, UnansweredPeriods*l.period)
	}
}

// Heavy reports whether the node has recently sent enough to cause a queue.
func (l *Load) Heavy(now member.Time) bool { return l.heavy.Running(now) }
