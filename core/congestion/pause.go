package congestion

import "github.com/hearsay-gossip/hearsay/member"

// pause is the time after this node was not running. Others may have been paused with it, and all have much to catch up
// on. The first answers pass an empty queue, so they do not show that the network has room for that.
type pause struct {
	resumed  member.Time // when the node went on
	until    member.Time
	unproven bool  // no peer has answered promptly since
	frozen   int64 // savings that may not be spent on packets meanwhile
}

// pausedPeriods is how long the time lasts at most. By then a queue has made answers late.
const pausedPeriods = 3

func (p *pause) lasts(now member.Time) bool { return now < p.until }

func (p *pause) unanswered(now member.Time) bool { return p.unproven && p.lasts(now) }

// OnPause notes that this node was not running. It counts as overloaded until a peer answers promptly, and
// has to earn its resends for some periods.
func (c *Control) OnPause(now member.Time) {
	if c.State(now) < Delayed {
		c.queue.since = now
	}
	saved := c.purse(now, false)
	frozen := max(saved.tokens-prices[Retry].leave, 0)
	saved.tokens -= frozen
	c.pause = pause{resumed: now, until: now.Add(c.cfg.Period), unproven: true, frozen: c.pause.frozen + frozen}
}

// OnDatagram notes that a datagram has arrived. A queue keeps delivering them. If none comes for a period
// after a pause, there is no queue, and UDP may be blocked.
func (c *Control) OnDatagram(now member.Time) {
	c.silence.came = now
	c.received = now
	if p := &c.pause; p.lasts(now) {
		p.until = min(now.Add(c.cfg.Period), p.resumed.Add(c.periods(pausedPeriods)))
	}
}
