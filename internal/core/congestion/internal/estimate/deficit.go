package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Deficit collects the evidence that the network delivers less than this node sends. What is missing has been
// either lost or queued, so it sums up both the shortfall of acks and the growth of the round trip.
//
// As in a CUSUM test, good samples make up for bad samples, but cannot be saved up. A single sample is never enough,
// and neither is a steady delay, however long.
type Deficit struct {
	period    time.Duration
	rate      rate
	shortfall int           // hundredths of pieces by which the deliveries were below the threshold
	ackers    peerSet       // since shortfall was 0
	growth    time.Duration // of the round trip; at most a period
	leaps     int           // samples in a row that have added much to the growth
}

// Threshold is the percentage of pieces that the network must deliver.
type Threshold int

// The longer the delay, the more likely it is that a full queue has caused a loss.
const (
	// WhilePrompt applies while responses are prompt, so that random loss is the more likely cause.
	WhilePrompt Threshold = 40
	// WhileLate applies while responses are late. A random loss of 20 % each way leaves 64.
	WhileLate Threshold = 55
	// WhileDeep applies behind a new delay of a probe period. A load just above the capacity keeps such a queue
	// full, while each of many senders loses only a few pieces.
	WhileDeep Threshold = 80
)

const (
	// deepWeight is how many times a piece counts that is missing from WhileDeep.
	deepWeight = 8
	// Chance hardly ever leaves less than severe percent, so what is missing from that counts severeWeight times more.
	severe, severeWeight = 33, 4
	// shortfallMax is 30 pieces. Chance would reach 18 about once a minute at 64 percent.
	shortfallMax = 30 * 100
	// SamplesMin is how many bad samples make a deficit. One or two are also bad if a route changes, or a link drops out.
	SamplesMin = 3
)

// NewDeficit returns an estimator without any evidence.
func NewDeficit(period time.Duration) Deficit { return Deficit{period: period} }

// OnSent records that a piece was sent.
func (d *Deficit) OnSent(now member.Time) { d.rate.onSent(now) }

// OnAcker records which of some peers an ack has come from.
func (d *Deficit) OnAcker(id member.NodeID, peers int) { d.ackers.add(id, peers) }

// OnAcked records an ack for some pieces, of which the last was first sent at the given time. It returns the sample
// that the ack completes, if any. The sample becomes evidence only if the caller passes it to Add.
func (d *Deficit) OnAcked(now member.Time, pieces int, sent member.Time, exact bool) (s RateSample, complete bool) {
	return d.rate.onAcked(now, pieces, sent, exact)
}

// Add adds a sample to the evidence.
func (d *Deficit) Add(s RateSample, least Threshold) {
	weight := shortfallMax / SamplesMin
	if 10*s.delivered < s.sent { // so few acks return that each sample takes seconds
		weight = shortfallMax / (SamplesMin - 1)
	}
	missing := s.sent*int(least) - 100*s.delivered
	switch least {
	case WhileLate:
		missing += severeWeight * max(s.sent*severe-100*s.delivered, 0)
	case WhileDeep:
		missing *= deepWeight
	}
	d.shortfall = min(max(d.shortfall+min(missing, weight), 0), shortfallMax)
	d.growth = min(max(d.growth+min(s.growth, d.period/SamplesMin+1), 0), d.period)
	d.leaps++
	if 2*SamplesMin*s.growth < d.period {
		d.leaps = 0
	}
	if d.shortfall == 0 {
		d.ackers = peerSet{}
	}
}

// ShowsLoss reports whether more is lost than chance or dead peers explain.
func (d *Deficit) ShowsLoss(last RateSample, peers int) bool {
	shared := d.ackers.all || 2*last.delivered*peers < last.sent // otherwise all other peers may be dead
	return d.shortfall == shortfallMax && shared
}

// ShowsGrowth reports whether the round trip grows as it does when a queue fills.
func (d *Deficit) ShowsGrowth() bool {
	deep := 2*d.rate.trip >= 3*d.period && d.leaps >= 2 && d.shortfall > 0 // a third sample would take seconds
	return d.growth == d.period || deep
}

// Delivers reports whether there is no shortfall at all.
func (d *Deficit) Delivers() bool { return d.shortfall == 0 }

// Trip returns the round trip of the last exact sample.
func (d *Deficit) Trip() time.Duration { return d.rate.trip }

// Clear discards evidence that has been acted on. The pieces in flight still count.
func (d *Deficit) Clear() { *d = Deficit{period: d.period, rate: d.rate} }
