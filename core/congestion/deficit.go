package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// deficit is the evidence that less comes out of the network than goes in, and the verdict that follows from it.
type deficit struct {
	datagrams, streams meter // apart, since datagrams overtake what waits in the buffers of streams
	lastSent           member.Time
	cut                member.Time // when a deficit last cut the window

	fresh   effect.Timer // there has just been evidence
	notify  effect.Timer // this node has just measured it itself
	verdict effect.Timer // delay steers the window; it lasts for as long as that holds something back
	held    effect.Timer // the window has just done so
}

// meter sums up the recent samples of a delivery rate. What is missing is either lost or queued.
type meter struct {
	rate      rate
	shortfall int           // hundredths of pieces by which the deliveries were below their least share
	ackers    peerSet       // since shortfall was 0
	growth    time.Duration // of the round trip
	leaps     int           // samples in a row that have added much to that
}

const (
	// While answers are late, the network must deliver leastLate percent. A loss of 20 % each way leaves 64. Otherwise
	// leastPrompt is enough, since random loss is the likelier cause.
	leastLate, leastPrompt = 55, 40
	// Behind a new delay of a probe period it must deliver leastDeep, and what is missing counts deepWeight times.
	// A load just above the capacity keeps such a queue full, while each of many senders loses only a few pieces.
	leastDeep, deepWeight = 80, 8
	// Chance hardly ever leaves less than leastSevere percent, so what is missing of that counts severeWeight times more.
	leastSevere, severeWeight = 33, 4
	// shortfallMax is 30 pieces. With 18, chance reached it about once a minute at 64 percent.
	shortfallMax = 30 * 100
	// samplesMin is how many bad samples make a deficit. One or two are also bad if a route changes, or a link drops out.
	samplesMin = 3

	// Evidence is fresh for freshPeriods and a round trip. Peers are told of it for notifyPeriods.
	freshPeriods  = 3
	notifyPeriods = 2
)

func (d *deficit) meter(lane wire.Lane) *meter {
	if lane == wire.LaneBulk {
		return &d.streams
	}
	return &d.datagrams
}

// add takes a sample, as a CUSUM test does: good samples make up for bad ones, but cannot be saved up.
func (m *meter) add(s sample, least int, growthMax time.Duration) {
	weight := shortfallMax / samplesMin
	if 10*s.delivered < s.sent { // so few acks return that each sample takes seconds
		weight = shortfallMax / (samplesMin - 1)
	}
	missing := s.sent*least - 100*s.delivered
	switch least {
	case leastLate:
		missing += severeWeight * max(s.sent*leastSevere-100*s.delivered, 0)
	case leastDeep:
		missing *= deepWeight
	}
	m.shortfall = min(max(m.shortfall+min(missing, weight), 0), shortfallMax)
	m.growth = min(max(m.growth+min(s.growth, growthMax/samplesMin+1), 0), growthMax)
	m.leaps++
	if 2*samplesMin*s.growth < growthMax {
		m.leaps = 0
	}
	if m.shortfall == 0 {
		m.ackers = peerSet{}
	}
}

// OnSent notes that a piece was sent which the peer will acknowledge. A peer that may be dead does not count, nor
// does a single detour, which first needs a handshake.
func (c *Control) OnSent(now member.Time, id member.NodeID, lane wire.Lane, bytes int) {
	c.deficit.lastSent = now
	c.addLoad(now, bytes)
	if lane != wire.LaneBulk && c.Detoured(id, now.Add(-slack)) && !c.withoutUDP(now) {
		return
	}
	if p := c.paths.Find(id); p == nil || !c.mute(p) {
		c.deficit.meter(lane).rate.onSent(now)
	}
}

// OnAcked notes a peer's ack for some pieces.
func (c *Control) OnAcked(now member.Time, id member.NodeID, ack Delivery) {
	if ack.Lane == wire.LaneBulk {
		c.onChunkAcked(now, ack.Sent)
	}
	m, peers := c.deficit.meter(ack.Lane), c.cfg.Peers()
	m.ackers.add(id, peers)
	s, complete := m.rate.onAcked(now, ack)
	if !complete {
		return
	}
	if ack.Lane == wire.LaneBulk && c.deficit.verdict.Running(now) && ack.Sent < c.deficit.cut { // a backlog from before is no news (RFC 9002 section 7.3.2)
		return
	}
	m.add(s, c.leastDelivered(now), c.cfg.Period)
	shared := m.ackers.all || 2*s.delivered*peers < s.sent // otherwise all other peers may be dead
	queued := c.queue.possible() || c.shortQueueStands(now)
	// A stream loses nothing. If one is as quick as a datagram, the missing chunks wait for their own connections.
	overtakes := ack.Lane == wire.LaneBulk && m.rate.trip <= c.overall.Timeout()
	overflows := m.shortfall == shortfallMax && shared && queued && !overtakes
	deep := 2*m.rate.trip >= c.periods(3) && m.leaps >= 2 && m.shortfall > 0 // a third sample would take seconds
	grows := (m.growth == c.cfg.Period || deep) && c.queue.late.all && c.load.heavy.Running(now)
	if overflows || grows {
		*m = meter{rate: m.rate}
		c.onMeasuredDeficit(now, min(m.rate.trip, c.overall.Timeout())) // probes do not wait in the buffers of streams
	}
}

// onChunkAcked notes that a stream delivers. If it is as quick as a datagram, its ack earns as any other
// answer, and so pays for the copies that lost acks cause.
func (c *Control) onChunkAcked(now, sent member.Time) {
	c.drain.postpone(now) // streams go on sending what they have taken
	c.backlog.moved = now
	if now.Sub(sent) <= quickTrips*c.overall.Timeout() {
		c.backlog.quick.Start(now, c.periods(freshPeriods))
	}
	if now.Sub(sent) <= c.overall.Timeout() && !c.deficit.verdict.Running(now) {
		c.earn(now)
	}
}

// leastDelivered returns how many percent the network must deliver. The longer the delay, the likelier is a loss that of a full queue.
func (c *Control) leastDelivered(now member.Time) int {
	switch {
	case !c.queue.late.all:
		return leastPrompt
	case c.overall.Mean < c.cfg.Period, c.queue.lateFor(now) < 2*c.overall.Mean: // the samples may still be those of the change
		return leastLate
	}
	return leastDeep
}

// onlyDelays reports whether the network delivers what is sent.
func (c *Control) onlyDelays(now member.Time) bool {
	return !c.deficit.verdict.Running(now) && c.deficit.datagrams.shortfall == 0
}

// Notifies reports whether datagrams should tell their receivers that this node has just measured a deficit. Where many
// send a little, few have enough samples for that. If only those slowed down, the others would keep the link full.
func (c *Control) Notifies(now member.Time) bool { return c.deficit.notify.Running(now) }

// OnNotice takes the deficit of a peer for this node's own, if its answers pass a queue, too.
func (c *Control) OnNotice(now member.Time) {
	c.drain.confirm(now, drainEvery/2)
	slowed := c.deficit.verdict.Running(now) && c.halvings(now) >= congestedHalvings
	// A delay that was adopted long ago is that of the route, and the peer has filled some other link.
	isRecent := c.queue.late.all || c.queue.recovery.Running(now)
	sharesQueue := (c.queue.possible() && isRecent) || c.withoutUDP(now) // without UDP, only senders measure round trips
	if sharesQueue && !slowed {
		c.onDeficit(now, c.overall.Mean)
	}
}

// onMeasuredDeficit takes a deficit that this node has seen itself, and tells the peers of it.
func (c *Control) onMeasuredDeficit(now member.Time, trip time.Duration) {
	c.deficit.notify.Start(now, c.periods(notifyPeriods))
	c.onDeficit(now, trip)
}

// onDeficit begins or renews the verdict.
func (c *Control) onDeficit(now member.Time, trip time.Duration) {
	d := &c.deficit
	if !d.verdict.Running(now) {
		c.fallbacks++
	}
	d.fresh.Start(now, c.periods(freshPeriods)+trip)
	d.verdict.Start(now, c.periods(unansweredPeriods)+trip)
	d.cut = now
	c.shrink(now)
	c.window.halvings = max(c.window.halvings, congestedHalvings+1)
	c.drain.onDeficit(now, trip)
	if !c.queue.late.all {
		c.disown()
	}
}

// OnHeldBack notes that the window makes a message or its publisher wait.
func (c *Control) OnHeldBack(now member.Time) {
	if d := &c.deficit; d.verdict.Running(now) {
		d.verdict.Start(now, c.periods(unansweredPeriods))
		d.held.Start(now, drainEvery+c.overall.Mean)
	}
}

// limited reports whether this node would send more if its window allowed that.
func (c *Control) limited(now member.Time) bool {
	return c.deficit.verdict.Running(now) && c.deficit.held.Running(now)
}
