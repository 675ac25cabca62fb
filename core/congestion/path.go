package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// path is what is known of the round trips to one peer.
type path struct {
	shortest time.Duration // 0 before the first answer
	recent   recent
	usual    RoundTrip // of prompt answers
	lag      *lag      // nil unless the peer has lately been late
	stalls   *stalls   // nil unless it has lately stalled
	resends  resends
	detoured member.Time // when a datagram last went to the peer on a stream, or came from it
}

// recent is the shortest prompt round trip since a time. It takes the place of the shortest one now and then, since a
// route may have become longer by less than what makes each answer late.
type recent struct {
	shortest time.Duration
	since    member.Time
}

// lag is a peer's recent lateness. It is apart from the usual round trip, which one long pause would spoil
// for dozens of answers.
type lag struct {
	delay  time.Duration // the longest late round trip, halved with each prompt one
	last   member.Time   // when the last late answer came
	newest member.Time   // the latest time at which a datagram was sent that got one
	since  member.Time   // when the first late answer after a prompt one came; 0 after a prompt one
	least  time.Duration // the shortest round trip since then
}

// hasLost reports whether a queue has stood since a datagram was sent, and a later one has come through it. Prompt answers
// in between are a sign of jitter, which does not keep the order. l may be nil.
func (l *lag) hasLost(sent member.Time) bool {
	return l != nil && l.since != 0 && l.since <= sent && l.newest > sent
}

// resends counts the rounds of resends since a peer last answered. A round lasts for a timeout.
type resends struct {
	rounds  int
	answers uint32 // of all peers, when this one last answered
	until   member.Time
}

const (
	// slack is how much longer than twice the shortest round trip an answer may take. A busy scheduler or a burst of
	// messages delays answers by some 10 ms. Probes are repeated after 100 ms, so a longer queue is what causes extra work.
	slack = 100 * time.Millisecond

	// swing is how many times the mean round trip an answer may take while a queue fills and drains.
	swing = 3

	// keptPeriods is for how long a lag or a stall counts without another.
	keptPeriods = 30

	// recentPeriods is for how long no answer must have been as quick as the shortest one.
	recentPeriods = 15

	// freeRounds is for how many rounds all that a silent peer lacks is sent again. With 20 % loss each way, a single
	// packet outlasts them in one case of 170. After that one packet in a round probes the path, as in QUIC
	// (RFC 9002 section 6.2), and the rounds double in length up to a probe period.
	freeRounds = 4
)

// judge reports whether a round trip is late, and keeps the shortest one up to date.
func (c *Control) judge(now member.Time, p *path, took time.Duration) (late bool) {
	if p.shortest == 0 {
		p.shortest = c.queue.initial
		queued := c.building(now) || c.deficit.verdict.Running(now)
		if other := c.paths.Find(c.beside.of); other != nil && queued { // this answer has passed the same queue
			p.shortest = min(p.shortest, max(other.shortest, time.Microsecond))
		}
	}
	l := c.lagOf(now, p)
	lasts := l != nil && l.since != 0 && now.Sub(l.since) >= c.minRTTLifetime(l.least)
	if lasts && !c.queue.delayed.Running(now) && !c.limited(now) { // otherwise all paths are learned together
		*p = path{shortest: l.least}
	}
	return took > 2*p.shortest+slack
}

func (c *Control) onLate(now member.Time, id member.NodeID, p *path, took time.Duration, exact bool) {
	if c.lagOf(now, p) == nil {
		p.lag = new(lag)
	}
	l := p.lag
	if l.since == 0 {
		l.since, l.least = now, took
	}
	l.least = min(l.least, took)
	if exact {
		l.newest = max(l.newest, now.Add(-took))
	}
	l.delay, l.last = max(l.delay-l.delay/8, took), now
	c.noteStall(now, id, p, took, exact)
	if !c.deficit.verdict.Running(now) && c.queue.late.all {
		c.earn(now)
	}
	if !c.noteLate(now, id, took) {
		return
	}
	c.overall.Add(took)
	if c.measured {
		c.noteSurge(now, took-p.shortest, exact)
	}
	c.onQueue(now, p)
	c.noteRelief(now, p, took, true)
}

func (c *Control) onPrompt(now member.Time, id member.NodeID, p *path, took time.Duration, exact bool) {
	c.noteShortest(now, p, max(took, time.Microsecond))
	c.measured = true
	if took <= 2*c.queue.former { // the adopted delay has ended
		c.queue.former = 0
	}
	first := !p.usual.Known()
	p.usual.Add(took)
	if first && c.overall.Known() { // the other paths say more of the jitter than one answer does
		p.usual.Deviation = min(p.usual.Deviation, c.overall.Deviation)
	}
	// With the round trips of a lagging peer no write would be late, so no ping would show that peer to be slow.
	if c.Pace(now, id) < Lagging || c.State(now) >= Delayed {
		c.overall.Add(took)
	}
	c.noteRelief(now, p, took, false)
	c.notePrompt(now)
	if l := p.lag; l != nil {
		l.delay, l.since = l.delay/2, 0
		if l.delay <= p.usual.Mean {
			p.lag = nil
		}
	}
	c.noteStall(now, id, p, took, exact)
}

// noteShortest takes a prompt round trip. It lets the shortest one grow only up to the timeout of probes, since a
// queue that stands would otherwise raise it without end.
func (c *Control) noteShortest(now member.Time, p *path, took time.Duration) {
	r := &p.recent
	if r.shortest == 0 {
		*r = recent{took, now}
	}
	r.shortest, p.shortest = min(r.shortest, took), min(p.shortest, took)
	if c.backlogged(now) { // a longer route would not hold up the streams
		r.since = now
	}
	ownQueue := c.limited(now) && c.queue.recovery.Running(now) // a short one runs empty while the window is small
	if now.Sub(r.since) >= c.periods(recentPeriods) && !ownQueue && !c.LinkFull(now) {
		p.shortest = max(p.shortest, min(r.shortest, c.cfg.Timeout))
		*r = recent{}
	}
}

// lagOf returns the lag of a path; nil if it has none, or that has ended. p may be nil.
func (c *Control) lagOf(now member.Time, p *path) *lag {
	if p == nil || p.lag == nil || p.lag.last < c.emptied || now.Sub(p.lag.last) >= c.periods(keptPeriods) {
		return nil
	}
	return p.lag
}

// Timeout returns how long the answer of a peer may take; false if the peer was never measured.
func (c *Control) Timeout(now member.Time, id member.NodeID) (time.Duration, bool) {
	p := c.paths.Find(id)
	if p == nil {
		return 0, false
	}
	timeout := p.usual.Timeout()
	if c.halvings(now) > 0 { // a queue swings more than the few answers of one peer show
		timeout = max(timeout, swing*c.overall.Mean)
	}
	if c.starved(now) {
		timeout = max(timeout, c.QueueDelay(now))
	}
	if l := c.lagOf(now, p); l != nil {
		return max(timeout, l.delay+l.delay/2), true
	}
	return max(timeout, c.burst.timeout(p)), p.usual.Known()
}

// Shortest returns the shortest round trip of a peer, or a guess if it was not measured.
func (c *Control) Shortest(id member.NodeID) time.Duration {
	if p := c.paths.Find(id); p != nil && p.shortest != 0 {
		return p.shortest
	}
	return c.queue.initial
}

// Overall returns the round trips of the peers that do not lag. Late ones count only if all peers were late.
func (c *Control) Overall() *RoundTrip { return &c.overall }

// Timeouts returns for how many timeouts in a row a peer has not answered: pto_count in RFC 9002.
func (c *Control) Timeouts(id member.NodeID) int {
	if p := c.paths.Find(id); p != nil {
		return p.resends.rounds
	}
	return 0
}

// NewestAnswered returns when the newest datagram was sent that any peer has answered.
func (c *Control) NewestAnswered() member.Time { return c.burst.newest }

// muteAnswers is after how many answers of other peers a silent one is more likely dead than unlucky.
const muteAnswers = 16

func (c *Control) mute(p *path) bool {
	return p.resends.rounds > 0 && c.burst.answers-p.resends.answers >= muteAnswers
}

// Resend reports whether a datagram that a peer has not answered in time may be sent again, and pays for it.
func (c *Control) Resend(now member.Time, id member.NodeID, timeout time.Duration) bool {
	p := c.paths.Add(id)
	b := &p.resends
	opens := now >= b.until
	if opens {
		b.rounds++
		b.until = now.Add(Backoff{First: timeout, Max: c.cfg.Period}.After(b.rounds - freeRounds))
	}
	if opens && b.rounds == 1 && c.burst.probes > 0 {
		c.silence.peers++
	}
	alone := c.queue.late.all && c.mute(p) // it would use up what the others earn
	if (alone || b.rounds > freeRounds) && !opens {
		return false
	}
	paid := c.Spend(now, Retry)
	if !paid {
		c.onRefused(now)
	}
	return paid
}
