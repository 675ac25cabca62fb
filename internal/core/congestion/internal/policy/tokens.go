package policy

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// Tokens holds the budget for the work that late or missing responses cause, so that this work cannot become a retry
// storm. One token stands for a small packet.
//
// There are two token buckets. The savings pay for ordinary work. The thrift bucket pays for work that the node's
// state restricts, and holds too little for a question or a handshake. Neither bucket is ever overdrawn, and both
// have a fixed income, so that a node can recover after all its packets were lost.
// The fixed income of the savings pays for up to 32 kbit/s, which is why the guarantees require that much bandwidth.
type Tokens struct {
	period time.Duration
	paused func(member.Time) bool

	saved, thrift bucket
	frozen        int64 // savings that are set aside until paused reports false

	unproven       int64       // spent since a response last earned something
	earned         member.Time // when that was
	copiesUntil    member.Time // see ChargesCopies
	dry            member.Time // when a retransmission was last refused; 0 if none was
	spent, refused uint64
}

// Price is what some work costs, and how much of the savings it must leave for more important work.
type Price struct{ Cost, Leave int64 }

const (
	// Reserve is what the fixed income saves up to. It pays for connections to 38 members, which a node needs when
	// its UDP is blocked.
	Reserve = 1024
	// income is the fixed income of the savings in a probe period.
	income = 16
	// delayedReserve bounds the savings while the node is delayed, so that retransmissions follow the responses.
	delayedReserve = 128
	// fading is the share of the earnings above the reserve that is lost with each token of income: half in 7 periods.
	fading = 160

	// ThriftReserve is the size of the thrift bucket, which pays for a full datagram.
	ThriftReserve = 8
	// thriftIncome is one packet in a period, the pace of the probes.
	thriftIncome = 1

	// UnprovenMax is more than one dead member costs an idle node: its probe, and the test of its path.
	UnprovenMax = 48
)

// NewTokens returns a full budget. paused reports whether the effect of a pause of this node still lasts.
func NewTokens(now member.Time, period time.Duration, paused func(member.Time) bool) Tokens {
	return Tokens{period: period, paused: paused, saved: bucket{Reserve, now}}
}

// bucket is a token bucket.
type bucket struct {
	tokens int64
	at     member.Time // up to when it has received its income
}

// fill adds a token for each interval that has passed, up to most. What is above that fades.
func (b *bucket) fill(now member.Time, interval time.Duration, most int64) {
	interval = max(interval, 1)
	due := int64(now.Sub(b.at) / interval)
	b.at = b.at.Add(time.Duration(due) * interval)
	if b.tokens <= most {
		b.tokens = min(b.tokens+due, most)
		return
	}
	b.tokens = max(b.tokens-due-(b.tokens-most)*min(due, fading)/fading, most)
}

// refund adds tokens as far as they fit into the reserve.
func (b *bucket) refund(tokens int64) { b.tokens = max(b.tokens, min(b.tokens+tokens, Reserve)) }

// savings returns the savings with their income up to now.
func (t *Tokens) savings(now member.Time) *bucket {
	if !t.paused(now) {
		t.saved.refund(t.frozen)
		t.frozen = 0
	}
	t.saved.fill(now, t.period/income, Reserve)
	return &t.saved
}

// thriftBucket returns the thrift bucket with its income up to now.
func (t *Tokens) thriftBucket(now member.Time) *bucket {
	t.thrift.tokens = min(t.thrift.tokens, ThriftReserve)
	t.thrift.fill(now, t.period/thriftIncome, ThriftReserve)
	return &t.thrift
}

// Pay takes a price from the savings, and reports whether they had enough.
func (t *Tokens) Pay(now member.Time, p Price) bool { return t.take(t.savings(now), p) }

// PayThrift is Pay for the thrift bucket, in which work has to leave at most one token.
func (t *Tokens) PayThrift(now member.Time, p Price) bool {
	return t.take(t.thriftBucket(now), Price{p.Cost, min(p.Leave, 1)})
}

func (t *Tokens) take(from *bucket, p Price) bool {
	if from.tokens < p.Cost+p.Leave {
		t.refused += uint64(p.Cost)
		return false
	}
	from.tokens -= p.Cost
	t.unproven += p.Cost
	t.Count(p.Cost)
	return true
}

// PayFrozen is like Pay, but first tries the savings that a pause has frozen.
func (t *Tokens) PayFrozen(now member.Time, p Price) bool {
	saved := t.savings(now)
	if t.frozen < p.Cost+p.Leave {
		return t.take(saved, p)
	}
	t.frozen -= p.Cost
	t.Count(p.Cost)
	return true
}

// Count adds work to the statistics without taking tokens.
func (t *Tokens) Count(cost int64) { t.spent += uint64(cost) }

// Earn adds tokens to the savings.
func (t *Tokens) Earn(now member.Time, tokens int64) { t.savings(now).tokens += tokens }

// EarnThrift adds one token to the thrift bucket.
func (t *Tokens) EarnThrift(now member.Time) { t.thriftBucket(now).tokens++ }

// OnResponse records that the work so far has brought a response.
func (t *Tokens) OnResponse(now member.Time) {
	t.unproven = 0
	t.earned = now
}

// Refund returns the cost of work that has proved useful.
func (t *Tokens) Refund(now member.Time, cost int64) {
	t.unproven = 0
	t.savings(now).refund(cost)
}

// Freeze sets aside all but some of the savings, until the effect of a pause has ended.
func (t *Tokens) Freeze(now member.Time, keep int64) {
	saved := t.savings(now)
	frozen := max(saved.tokens-keep, 0)
	saved.tokens -= frozen
	t.frozen += frozen
}

// OnDelay discards most of the savings.
func (t *Tokens) OnDelay(now member.Time) {
	saved := t.savings(now)
	saved.tokens = min(saved.tokens, delayedReserve)
}

// Collapse discards all savings.
func (t *Tokens) Collapse(now member.Time) {
	t.saved = bucket{at: now}
	t.frozen = 0
	t.copiesUntil = now.Add(estimate.RecoveryPeriods * t.period)
}

// Refill restores the reserve.
func (t *Tokens) Refill(now member.Time) { t.saved = bucket{Reserve, now} }

// OnBacklog records when a backlog on the streams is expected to end.
func (t *Tokens) OnBacklog(end member.Time) {
	t.copiesUntil = end.Add(estimate.RecoveryPeriods * t.period)
}

// OnBrokenStreams records that the streams had no backlog after all.
func (t *Tokens) OnBrokenStreams(now member.Time) { t.copiesUntil = now }

// ChargesCopies reports whether copies of chunks must be paid for, because of a recent backlog or collapse.
func (t *Tokens) ChargesCopies(now member.Time) bool { return now < t.copiesUntil }

// OnRefused records that a retransmission was refused.
func (t *Tokens) OnRefused(now member.Time) { t.dry = now }

// RanDry reports whether a retransmission was refused within some time.
func (t *Tokens) RanDry(now member.Time, within time.Duration) bool {
	return t.dry != 0 && now.Sub(t.dry) < within
}

// Fruitless reports whether much work has brought no response for a probe period. For its first seconds, a long
// queue shows in no other way.
func (t *Tokens) Fruitless(now, lastPrompt member.Time) bool {
	return t.unproven >= UnprovenMax && now.Sub(max(lastPrompt, t.earned)) > t.period
}

// Balance returns the tokens in both buckets.
func (t *Tokens) Balance(now member.Time) (saved, thrift int) {
	later := *t // filling a bucket rounds, and reading must change nothing
	return int(later.savings(now).tokens), int(later.thriftBucket(now).tokens)
}

// Totals returns the cost of all work that was done, and of all work that was refused.
func (t *Tokens) Totals() (spent, refused uint64) { return t.spent, t.refused }
