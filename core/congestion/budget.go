package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Work is a kind of extra work.
type Work uint8

// The kinds of extra work.
const (
	// Repair is a pull, the beginning of a sync, or a ping for evidence. Each has a pace of its own, and makes up for
	// the other kinds. So it goes on while nobody answers, and may use the last of the budget.
	Repair   Work = iota
	Retry         // a packet in the place of one that got no answer
	Question      // a query to all members
	// Dial is the connection of a late probe. It goes on while nobody answers, since it tells blocked UDP from a queue.
	Dial
	Handshake // any other new connection
	// Knock is a connection without a handshake, which tells a process that has ended from one that is late.
	Knock
)

// prices has the cost of each kind in small packets, and how much of the savings it must leave. So the dearer kinds stop first.
var prices = [...]struct{ cost, leave int64 }{
	Repair:    {1, 0},
	Retry:     {1, 32},
	Question:  {16, 32}, // as far as this node sends it
	Dial:      {20, 32}, // 14 packets with 5 kB, and the CPU time of ten more
	Handshake: {20, 256},
	Knock:     {3, 0}, // 7 packets without data; 2 if it is refused
}

// budget pays for the work that late or missing answers cause. It has a fixed income, and earns with each
// answer, but after a deficit only with prompt ones. So loss is repaired at once, while a full queue stops the earnings.
// [Control.OnWriteAcked] is the exception.
type budget struct {
	saved bucket
	// thrift takes the place of saved while a queue stands. It holds too little for a question or a handshake.
	thrift         bucket
	unproven       int64        // spent since an answer last earned something
	earned         member.Time  // when that was
	sizedUntil     member.Time  // see SpendCopy
	dry            member.Time  // when a resend was last refused; 0 if none was
	carried        int          // bytes of this node's broadcasts that have arrived, and have paid for no question yet
	nextQuestion   effect.Timer // see pacesQuestions; stopped while the budget pays for them
	spent, refused uint64
}

// ranDry reports whether a resend was refused within some time.
func (b *budget) ranDry(now member.Time, within time.Duration) bool {
	return b.dry != 0 && now.Sub(b.dry) < within
}

// bucket is a token bucket.
type bucket struct {
	tokens int64
	at     member.Time // up to when it has its income
}

const (
	// income is the fixed income in a probe period, which saves up to reserve. That pays for connections to 38
	// members, which a node needs when its UDP is blocked.
	income  = 16
	reserve = 1024
	// delayedReserve bounds the savings while the node is delayed, so that resends follow the answers.
	delayedReserve = 128
	// share is what a prompt answer earns. With 40 % loss each way, each answer takes nearly two resends.
	// While a queue overflows it earns one.
	share = 3
	// fading is the share of the earnings above the reserve that is lost with each packet of income: half in 7 periods.
	fading = 160
	// unprovenMax is more than one dead member costs an idle node: its probe, and the test of its path.
	unprovenMax = 48

	// questionTimes is what a question takes with its answers and all acks. That counts while a queue overflows.
	questionTimes = 4
	// questionBytes is how many bytes of broadcasts pay for a question. A question takes some 400 bytes for each member, so it adds an eighth.
	questionBytes = 3000
	// Behind large messages, a node may ask questionPace members in a period, which takes 6 kbit/s on a LAN. With more than
	// questionPeersMax, its turn would come after a write has stopped waiting. Behind questionTripMax, the answers would expire.
	questionPace     = 2
	questionPeersMax = 20
	questionTripMax  = 5 * time.Second
	// smallPacket is the bytes that a token pays for on a stream.
	smallPacket = 250

	// While a queue stands, the income is one packet, as for the probes. The reserve pays for a full datagram.
	thriftIncome  = 1
	thriftReserve = 8
)

// fill adds a token for each pause that has passed, up to most. What is above that fades.
func (b *bucket) fill(now member.Time, pause time.Duration, most int64) {
	pause = max(pause, 1)
	due := int64(now.Sub(b.at) / pause)
	b.at = b.at.Add(time.Duration(due) * pause)
	if b.tokens <= most {
		b.tokens = min(b.tokens+due, most)
		return
	}
	b.tokens = max(b.tokens-due-(b.tokens-most)*min(due, fading)/fading, most)
}

// purse returns one of the buckets, with its income up to now.
func (c *Control) purse(now member.Time, thrifty bool) *bucket {
	b := &c.budget
	if thrifty {
		b.thrift.tokens = min(b.thrift.tokens, thriftReserve)
		b.thrift.fill(now, c.cfg.Period/thriftIncome, thriftReserve)
		return &b.thrift
	}
	if !c.pause.lasts(now) {
		b.saved.tokens, c.pause.frozen = max(b.saved.tokens, min(b.saved.tokens+c.pause.frozen, reserve)), 0
	}
	b.saved.fill(now, c.cfg.Period/income, reserve)
	return &b.saved
}

func (c *Control) earn(now member.Time) {
	switch {
	case c.State(now) >= Congested:
		c.purse(now, true).tokens++
	case c.overflows(now):
		c.purse(now, false).tokens++
	default:
		c.purse(now, false).tokens += share
	}
	c.budget.unproven, c.budget.earned = 0, now
}

// overflows reports whether packets are probably lost because a short queue is full: all answers wait, or they usually
// do and resends have lately used up the savings. Jitter or loss alone is no such sign.
func (c *Control) overflows(now member.Time) bool {
	ranDry := c.burst.usual >= queueSign && c.budget.ranDry(now, c.periods(recoveryPeriods))
	return c.queuing(now) || ranDry
}

// Repaired notes that a pull has brought a message. That pays for the next pull, unless the node is congested and its answers are late.
func (c *Control) Repaired(now member.Time) {
	switch state := c.State(now); {
	case state < Delayed:
		c.earn(now)
	case state == Delayed, state == Congested && !c.queue.late.all:
		c.purse(now, true).tokens++
	}
}

// OnWriteAcked notes the ack of a small batch of writes, or of a question about them. Behind large messages it earns one more
// resend, even after a deficit: anti-entropy would wait on the streams, and all later writes for the lost one.
func (c *Control) OnWriteAcked(now member.Time) {
	if c.BehindLargeMessages(now) {
		c.earn(now)
	}
}

// Carried notes that a broadcast of this node has reached most members. However long the queue is, enough of
// them pay for one question, without which a writer might not learn that its writes have arrived.
func (c *Control) Carried(bytes int) { c.budget.carried = min(c.budget.carried+bytes, questionBytes) }

// unanswered reports whether extra work has brought no prompt answer for a probe period. A long queue shows in no other way
// for some seconds.
func (c *Control) unanswered(now member.Time) bool {
	return c.budget.unproven >= unprovenMax && now.Sub(max(c.queue.prompt, c.budget.earned)) > c.cfg.Period
}

// Spend reports whether extra work may be done now, and pays for it. What is refused is left to a later try, or to anti-entropy.
func (c *Control) Spend(now member.Time, w Work) bool {
	if w != Question {
		return c.spend(now, w, prices[w].cost)
	}
	b := &c.budget
	isPaced := c.pacesQuestions(now)
	pause := c.periods(c.cfg.Peers()) / questionPace
	if isPaced && b.nextQuestion.Due(now) && b.carried < questionBytes {
		b.nextQuestion.Start(now, pause)
		b.spent += uint64(prices[w].cost)
		return true
	}
	paid := c.payQuestion(now)
	if paid {
		b.nextQuestion.Stop()
	} else if isPaced {
		b.nextQuestion.Hasten(now.Add(pause))
	}
	return paid
}

func (c *Control) payQuestion(now member.Time) bool {
	b, cost := &c.budget, prices[Question].cost
	if b.carried == questionBytes {
		b.carried, b.spent = 0, b.spent+uint64(cost)
		return true
	}
	onlyLate := c.queue.late.all && c.onlyDelays(now) // behind a long queue the delivery rate decides
	if c.overflows(now) && !onlyLate {
		cost *= questionTimes
	}
	return c.spend(now, Question, cost)
}

// pacesQuestions reports whether the questions that the budget refuses go on at a fixed pace. After one lost write, only
// a question confirms that one and all later ones, and a few small writes earn none.
func (c *Control) pacesQuestions(now member.Time) bool {
	state := c.State(now)
	isQueued := state >= Delayed && state != Starved && c.backlog.large.Running(now)
	return isQueued && c.cfg.Peers() <= questionPeersMax && max(c.overall.Mean, c.streamDelay(now)) < questionTripMax
}

// SpendCopy is Spend for one more copy of a chunk of some size, on a stream or in a tunnel. These have windows of their own, so it is
// paid for only while there is, or lately was, a sign of a queue that the windows have not prevented.
func (c *Control) SpendCopy(now member.Time, size int) bool {
	// A long queue counts only with a deficit. A short one that does not delay chunks is a route that has grown.
	short := c.queuing(now) && !c.queue.possible() && !c.streamsKeepUp(now)
	// A stream loses nothing, so the first copy of a chunk is probably in the queue.
	needless := size > wire.PayloadMax && (c.queue.possible() || c.queue.recovery.Running(now))
	if needless && c.queue.late.all && c.wasBacklogged(now) {
		return false
	}
	if now >= c.budget.sizedUntil && c.State(now) < Congested && !short {
		return !needless || c.spend(now, Retry, 1+int64(size/smallPacket))
	}
	paid := c.spend(now, Retry, 1+int64(size/smallPacket))
	if !paid {
		c.onRefused(now)
	}
	return paid
}

func (c *Control) spend(now member.Time, w Work, cost int64) bool {
	connects := w == Dial || w == Handshake
	if connects && c.holdsConnections(now) { // that also happens with loss, and is no lack of budget
		return false
	}
	stopsAt := Delayed
	if w == Retry || (w == Question && c.onlyDelays(now)) { // clients wait for these
		stopsAt = Congested
	}
	thrifty := c.State(now) >= stopsAt || (connects && c.building(now)) || (w != Repair && w != Dial && c.unanswered(now))
	b, from := &c.budget, c.purse(now, thrifty)
	if p := &c.pause; w == Handshake && !thrifty && p.frozen >= cost+prices[w].leave { // other peers answer, and this one's path is in doubt
		p.frozen, b.spent = p.frozen-cost, b.spent+uint64(cost)
		return true
	}
	left := from.tokens - cost
	if leave := prices[w].leave; left < leave && (!thrifty || left < min(leave, 1)) {
		b.refused += uint64(cost)
		return false
	}
	from.tokens = left
	b.unproven += cost
	b.spent += uint64(cost)
	return true
}

// onRefused narrows the window if resends have used up the savings. Then more is lost than arrives, which is the
// only sign of overload on a link with a short queue, or behind the buffers of streams.
func (c *Control) onRefused(now member.Time) {
	full := c.queuing(now) && c.burst.steady()
	dry := c.State(now) < Congested && !c.unanswered(now)
	measured := c.queue.late.all && !c.deficit.verdict.Running(now) // behind a long queue the delivery rate decides
	if (full || dry) && !measured {
		c.shrink(now)
	}
	c.budget.dry = now
}
