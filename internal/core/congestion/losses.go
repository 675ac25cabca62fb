package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// Losses decides whether an overdue datagram is lost, and whether it may be retransmitted. A copy of a datagram that
// only waits in a queue would lengthen that queue.
//
// Every retransmission is charged to the budget, and a peer that stays silent gets only one in each round.
// Stopping after the first few losses would relieve the link, but would hide the deficit that throttles new messages.
// Sending a copy before an ack could arrive would multiply the traffic.
type Losses struct{ *controller }

// Premature reports whether it is too early to consider a datagram lost, although its timeout has passed. While no
// peer responds at all, that holds for all but a few datagrams. It also holds while responses to earlier datagrams
// keep coming out of a queue and none has overtaken this datagram, as in RACK (RFC 8985).
func (c Losses) Premature(now, sent member.Time, timeout time.Duration) bool {
	if last := c.arrivals.LastResponse(); last > sent {
		return c.arrivals.NewestAnswered() < sent && c.shortQueue.LastWaited() && now.Sub(last) < timeout
	}
	lost := c.silence.OnOverdue(now, sent, timeout)
	return !lost
}

// Resend reports whether a datagram to which a peer has not responded in time may be sent again, and pays for it.
func (c Losses) Resend(now member.Time, id member.NodeID, timeout time.Duration) bool {
	p := c.paths.Add(id)
	opensRound := c.silence.OnLoss(now, p, timeout)
	alone := c.queue.AllLate() && c.silence.IsMute(p) // it would use up what the other peers earn
	if (alone || p.Timeouts() > estimate.FreeRounds) && !opensRound {
		return false
	}
	return c.payRetransmission(now, prices[Retry].Cost)
}

// NewestAnswered returns when the newest datagram was sent to which any peer has responded.
func (c Losses) NewestAnswered() member.Time { return c.arrivals.NewestAnswered() }

// Overtaken reports whether anything that was sent after the given time has got a response, by UDP or on a stream.
func (c Losses) Overtaken(sent member.Time) bool { return c.arrivals.Overtaken(sent) }
