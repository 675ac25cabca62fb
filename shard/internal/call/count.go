package call

import (
	"context"
	"errors"
	"math/bits"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// kind is a call as the program sees it, however many requests it takes.
type kind uint8

const (
	getCall kind = iota
	putCall
	deleteCall
	updateCall
	opCall
	kinds
)

var kindNames = [kinds]string{"get", "put", "delete", "update", "op"}

// stripes is how many sets of counters a caller has, so that calls to different shards seldom write the same cache line.
const stripes = 16

// counts has the calls that have ended. Counting one takes no lock, and allocates nothing.
type counts struct {
	origin time.Time // durations since then need only the monotonic clock
	all    [stripes][kinds]counters
}

type counters struct {
	latency                            [member.DurationsClasses]atomic.Uint64 // of the successful calls
	sum                                atomic.Int64
	unavailable, full, timedOut, other atomic.Uint64
}

func (c *counts) now() time.Duration { return time.Since(c.origin) }

// count notes the end of a call. It is made to be deferred, and so takes a pointer to the error.
func (c *counts) count(k kind, shard int, began time.Duration, err *error) {
	to := &c.all[shard%stripes][k]
	switch {
	case *err == nil:
		took := c.now() - began
		to.latency[classOf(took)].Add(1)
		to.sum.Add(int64(took))
	case errors.Is(*err, ErrUnavailable):
		to.unavailable.Add(1)
	case errors.Is(*err, ErrFull):
		to.full.Add(1)
	case errors.Is(*err, context.DeadlineExceeded):
		to.timedOut.Add(1)
	default:
		to.other.Add(1)
	}
}

// countInstant notes a call that has succeeded at once. Such calls may all be for one key, so it draws their stripe.
func (c *counts) countInstant(k kind) { c.all[rand.N(stripes)][k].latency[0].Add(1) }

// Stats returns the calls of each kind, in a fixed order.
func (c *counts) Stats() []hearsay.ShardCallStats {
	all := make([]hearsay.ShardCallStats, kinds)
	for k := range all {
		s := &all[k]
		s.Call = kindNames[k]
		for stripe := range c.all {
			from := &c.all[stripe][k]
			for class := range from.latency {
				n := from.latency[class].Load()
				s.Latency.Counts[class] += n
				s.Succeeded += n
			}
			s.Latency.Sum += time.Duration(from.sum.Load())
			s.Unavailable += from.unavailable.Load()
			s.Full += from.full.Load()
			s.TimedOut += from.timedOut.Load()
			s.Other += from.other.Load()
		}
	}
	return all
}

// classOf returns the class in which [member.Durations] counts a duration.
func classOf(d time.Duration) int {
	return min(bits.Len64(uint64(max(d-1, 0)/member.DurationsUnit)), member.DurationsClasses-1)
}
