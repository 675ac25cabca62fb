package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/policy"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Budget decides whether the node may do the extra work that late or missing responses cause. All kinds of work share
// the same tokens, and the caller must leave refused work to a later attempt or to anti-entropy.
//
// Responses earn tokens, but during a verdict only prompt responses do. Random loss is therefore repaired at once,
// while a full queue stops the earnings. [Budget.OnWriteAcked] is the exception.
type Budget struct{ *controller }

// Work is a kind of extra work.
type Work uint8

// The kinds of extra work.
const (
	// Repair is a pull, the beginning of a sync, or a ping for evidence. Each has a pace of its own, and makes up for
	// the other kinds. So it goes on while nobody responds, and may use the last of the budget.
	Repair   Work = iota
	Retry         // a packet in the place of one that got no response
	Question      // a query to all members
	// Dial is the connection of a late probe. It goes on while nobody responds, since it tells blocked UDP from a queue.
	Dial
	Handshake // any other new connection
	// Knock is a connection without a handshake, which tells a process that has ended from one that is late.
	Knock
)

// prices has the price of each kind of work. The expensive kinds must leave more of the savings, so they stop first.
var prices = [...]policy.Price{
	Repair:    {Cost: 1},
	Retry:     {Cost: 1, Leave: 32},
	Question:  {Cost: 16, Leave: 32}, // as far as this node sends it
	Dial:      {Cost: 20, Leave: 32}, // 14 packets with 5 kB, and the CPU time of ten more
	Handshake: {Cost: 20, Leave: 256},
	Knock:     {Cost: 3}, // 7 packets without data; 2 if it is refused
}

const (
	// share is what a response earns unless a queue overflows. With 40 % loss each way, each response takes nearly
	// two retransmissions.
	share = 3
	// smallPacket is the bytes that a token pays for on a stream.
	smallPacket = 250

	// questionTimes is what a question takes with its responses and all acks. That counts while a queue overflows.
	questionTimes = 4
	// Behind large messages, a node may ask questionPace members in a period, which takes 6 kbit/s on a LAN. With more
	// than questionPeersMax, its turn would come after a write has stopped waiting. With a round trip of
	// questionTripMax, the responses would expire.
	questionPace     = 2
	questionPeersMax = 20
	questionTripMax  = 5 * time.Second
)

// Spend reports whether extra work may be done now, and pays for it.
func (c Budget) Spend(now member.Time, w Work) bool {
	if w == Question {
		return c.payQuestion(now)
	}
	return c.pay(now, w, prices[w].Cost)
}

// SpendCopy is Spend for one more copy of a chunk, on a stream or in a tunnel. These have windows of their own, so a
// copy is paid for only while there is, or recently was, a sign of a queue that those windows have not prevented.
func (c Budget) SpendCopy(now member.Time, size int) bool {
	cost := 1 + int64(size/smallPacket)
	// A long queue counts only with a deficit. A short queue that does not delay chunks is a route that has grown.
	short := c.allResponsesWait(now) && !c.mayHaveLongQueue() && !c.streamsKeepUp(now)
	// A stream loses nothing, so the first copy of a chunk is probably in the queue.
	needless := size > wire.PayloadMax && (c.mayHaveLongQueue() || c.queue.WasDelayed(now))
	switch {
	case needless && c.queue.AllLate() && c.backlog.Recent(now):
		return false
	case c.tokens.ChargesCopies(now) || c.state(now) >= Congested || short:
		return c.payRetransmission(now, cost)
	case needless:
		return c.pay(now, Retry, cost)
	}
	return true
}

func (c Budget) payQuestion(now member.Time) bool {
	cost := prices[Question].Cost
	isPaced := c.pacesQuestions(now)
	pause := c.periods(c.cfg.Peers()) / questionPace
	if c.questions.TakeCredit() || (isPaced && c.questions.TakeTurn(now, pause)) {
		c.tokens.Count(cost)
		return true
	}
	onlyLate := c.queue.AllLate() && c.networkDelivers(now) // behind a long queue the delivery rate decides
	if c.shortQueueOverflows(now) && !onlyLate {
		cost *= questionTimes
	}
	paid := c.pay(now, Question, cost)
	if paid {
		c.questions.OnPaid()
	} else if isPaced {
		c.questions.OnRefused(now, pause)
	}
	return paid
}

// pacesQuestions reports whether the questions that the budget refuses go on at a fixed pace.
func (c Budget) pacesQuestions(now member.Time) bool {
	state := c.state(now)
	isQueued := state >= Delayed && state != Starved && c.backlog.HasLargeMessages(now)
	return isQueued && c.cfg.Peers() <= questionPeersMax && max(c.overall.Mean, c.detourDelay(now)) < questionTripMax
}

// payRetransmission pays for a retry whose refusal is a sign of overload.
func (c *controller) payRetransmission(now member.Time, cost int64) bool {
	paid := c.pay(now, Retry, cost)
	if !paid {
		c.onRefused(now)
	}
	return paid
}

// pay chooses the bucket for some work, and takes the cost from it.
func (c *controller) pay(now member.Time, w Work, cost int64) bool {
	connects := w == Dial || w == Handshake
	if connects && c.silence.SuggestsQueue(now) { // that also happens with loss, and is no lack of budget
		return false
	}
	stopsAt := Delayed
	if w == Retry || (w == Question && c.networkDelivers(now)) { // clients wait for these
		stopsAt = Congested
	}
	fruitless := w != Repair && w != Dial && c.tokens.Fruitless(now, c.queue.LastPrompt())
	restricted := c.state(now) >= stopsAt || (connects && c.queueMayBeBuilding(now)) || fruitless
	price := policy.Price{Cost: cost, Leave: prices[w].Leave}
	switch {
	case restricted:
		return c.tokens.PayThrift(now, price)
	case w == Handshake: // other peers respond, and the path to this peer is in doubt
		return c.tokens.PayFrozen(now, price)
	}
	return c.tokens.Pay(now, price)
}

// earn adds the tokens for one response.
func (c *controller) earn(now member.Time) {
	switch {
	case c.state(now) >= Congested:
		c.tokens.EarnThrift(now)
	case c.shortQueueOverflows(now):
		c.tokens.Earn(now, 1)
	default:
		c.tokens.Earn(now, share)
	}
	c.tokens.OnResponse(now)
}

// Repaired notes that a pull has brought a message. That pays for the next pull, unless the node is congested and
// responses are late.
// Otherwise repairs would keep the queue of a saturated link full.
func (c Budget) Repaired(now member.Time) {
	switch state := c.state(now); {
	case state < Delayed:
		c.earn(now)
	case state == Delayed, state == Congested && !c.queue.AllLate():
		c.tokens.EarnThrift(now)
	}
}

// OnWriteAcked notes the ack of a small batch of writes, or of a question about them. Behind large messages it earns
// one more retransmission, even during a verdict. Anti-entropy would wait on the streams, and all later writes would
// wait for the lost write.
//
// Other kinds of congestion earn no extra retransmissions. A link that is full of datagrams already crowds out the
// streams, and more datagrams would further delay the large values that travel on them.
func (c Budget) OnWriteAcked(now member.Time) {
	if c.behindLargeMessages(now) {
		c.earn(now)
	}
}

// Carried notes that a broadcast of this node has reached most members. However long the queue is, enough of
// them pay for one question, without which a writer might not learn that its writes have arrived.
func (c Budget) Carried(bytes int) { c.questions.OnCarried(bytes) }

// shortQueueOverflows reports whether packets are probably lost because a short queue is full: all responses wait, or
// most do and retransmissions have recently used up the savings. Jitter or loss alone is no such sign.
func (c *controller) shortQueueOverflows(now member.Time) bool {
	ranDry := c.shortQueue.MostWait() && c.tokens.RanDry(now, c.periods(estimate.RecoveryPeriods))
	return c.allResponsesWait(now) || ranDry
}

// networkDelivers reports whether the network delivers what is sent, however late.
func (c *controller) networkDelivers(now member.Time) bool {
	return !c.verdict.Holds(now) && c.datagrams.Delivers()
}
