package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// CPU measures how long datagrams and timers wait before this node handles them. That is the first sign of a busy
// host: late responses show it only after a round trip, when the timeouts have already passed.
//
// A wait counts from [WaitMin] up to a probe period, and is halved with each period that passes.
type CPU struct {
	period  time.Duration
	longest time.Duration // the longest recent wait
	at      member.Time   // when it ended
	usual   time.Duration // the moving average for packets
	unread  time.Duration // the wait of the oldest datagram that is still in the socket
}

// waitsInTrip is how often a round trip waits for a CPU: at each end to be read, and to be handled.
const waitsInTrip = 4

// NewCPU returns an estimator that has seen no wait.
func NewCPU(period time.Duration) CPU { return CPU{period: period} }

// OnWait records the wait of any input, and reports whether it is long enough to count.
func (c *CPU) OnWait(now member.Time, waited time.Duration) (counts bool) {
	if waited < WaitMin {
		return false
	}
	if waited >= c.faded(now) {
		c.longest = min(waited, c.period)
		c.at = now
	}
	return true
}

// OnPacket adds the wait of a packet to the average.
func (c *CPU) OnPacket(waited time.Duration) { c.usual += (min(waited, c.period) - c.usual) / 32 }

// OnUnread records the wait of the oldest datagram in the socket, which is 0 if there is none.
func (c *CPU) OnUnread(waited time.Duration) { c.unread = waited }

func (c *CPU) faded(now member.Time) time.Duration {
	if left := c.longest >> (now.Sub(c.at) / c.period); left >= WaitMin {
		return left
	}
	return 0
}

// Delay returns how long a round trip may wait for CPUs if the peer is as busy as this node.
func (c *CPU) Delay(now member.Time) time.Duration { return waitsInTrip * c.faded(now) }

// DelaySince is Delay for a datagram that was sent earlier. A wait since then counts in full.
func (c *CPU) DelaySince(sent member.Time) time.Duration { return c.Delay(max(sent, c.at)) }

// UsualDelay is like Delay, but for the average wait of packets.
func (c *CPU) UsualDelay() time.Duration { return waitsInTrip * c.usual }

// MayBeUnread reports whether a datagram that arrived before due is still in the socket, and when to look again.
func (c *CPU) MayBeUnread(now, due member.Time) (again member.Time, unread bool) {
	return now.Add(min(c.unread, Slack)), c.unread >= WaitMin && now.Add(-c.unread) < due
}
