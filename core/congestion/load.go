package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// load tells whether this node sends enough to cause a queue. Foreign TCP flows also make the round trip grow
// step by step, and to hold back a trickle beside them gains nothing.
type load struct {
	carried member.Time  // when the narrowest supported link would have carried all pieces so far
	heavy   effect.Timer // they would lately have waited there for loadQueue
}

const (
	// loadRate is in bytes a second: the 32 kbit/s that each member needs, less a quarter for probes and repair.
	loadRate  = 3000
	loadQueue = time.Second
	// pieceOverhead is the bytes of a packet's headers and of its ack.
	pieceOverhead = 150
)

func (c *Control) addLoad(now member.Time, bytes int) {
	l := &c.load
	l.carried = max(l.carried, now).Add(time.Duration(bytes+pieceOverhead) * time.Second / loadRate)
	if full := now.Add(loadQueue); l.carried > full {
		l.carried = full
		l.heavy.Start(now, c.periods(unansweredPeriods))
	}
}
