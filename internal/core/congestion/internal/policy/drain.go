package policy

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Drain tests whether the cluster's own messages cause a delay, as ProbeRTT does in BBR. All throttled nodes stop
// sending at the same moment, and ping. A queue of their own then empties, while a delay with another cause remains.
//
// A drain begins only when the wall clock passes a multiple of [DrainEvery]. It ends at the first prompt response, so
// the link is hardly ever idle, and at a timeout if no peer responds. Only a ping that was sent after the queue had
// time to empty can show that the delay remains.
type Drain struct {
	period time.Duration
	wall   int64 // what the wall clock showed at Time 0
	slot   int64 // of DrainEvery, at the last call of Advance

	timeout effect.Timer  // runs during a drain
	empty   member.Time   // when a queue of messages would be empty
	before  time.Duration // the smoothed round trip before the senders held back
	pinged  member.Time

	// While confirmed runs, the queue is known to be the cluster's own, and no drain can acquit the node. A single
	// drain may show nothing, since the nodes that resume first refill the queue.
	confirmed effect.Timer
	acquitted effect.Timer // a drain has recently ended a verdict
	leaving   effect.Timer // the node is about to leave
}

const (
	// DrainEvery is the time from one drain to the next. It must be the same on all nodes.
	// The flow control for KV writes has a separate drain, with its own interval.
	DrainEvery = 4 * time.Second
	// A delay that has fallen outweighs confirmedDrains, and a deficit that refutes an acquittal outweighs refutedDrains.
	confirmedDrains = 3
	refutedDrains   = 8
	// If other members send during the drains, the verdict ends after noisyDrains without new evidence.
	noisyDrains = 2
)

// NewDrain returns a schedule in which no drain is running.
func NewDrain(period time.Duration) Drain { return Drain{period: period} }

// SetWall says what the wall clock shows, in nanoseconds since 1970.
func (d *Drain) SetWall(now member.Time, wall int64) { d.wall = wall - int64(now) }

// Advance ends a drain that has timed out, and reports whether this is the moment at which a drain may begin.
func (d *Drain) Advance(now member.Time) (mayBegin bool) {
	if d.timeout.Due(now) {
		d.timeout.Stop()
	}
	last := d.slot
	d.slot = (d.wall + int64(now)) / int64(DrainEvery)
	return d.slot != last && !d.leaving.Running(now) && !d.Running(now)
}

// Begin starts a drain. trip is the present round trip.
func (d *Drain) Begin(now member.Time, trip time.Duration) {
	d.before = trip
	d.pinged = now.Add(trip / 4) // an earlier ping would find the queue still full, and take room from messages
	d.OnInFlight(now)
	d.timeout.Start(d.empty, 2*trip+2*d.period)
}

// Running reports whether a drain is in progress.
func (d *Drain) Running(now member.Time) bool { return d.timeout.Running(now) }

// TakePing reports whether a ping is due, and if so schedules the next ping.
func (d *Drain) TakePing(now member.Time) bool {
	due := d.Running(now) && now >= d.nextPing()
	if due {
		d.pinged = now
	}
	return due
}

func (d *Drain) nextPing() member.Time { return d.pinged.Add(max(d.before/2, estimate.Slack)) }

// Deadline returns when a running drain pings or times out, or [member.Never].
func (d *Drain) Deadline() member.Time {
	if d.timeout.Stopped() {
		return member.Never
	}
	return min(d.timeout.Deadline(), d.nextPing())
}

// OnLate takes a late response during a verdict, and reports whether it shows that the delay has outlasted a drain.
func (d *Drain) OnLate(now member.Time, took time.Duration) (remains bool) {
	if 5*took < 2*d.before {
		d.OnRelief(now, took)
	}
	if !d.Running(now) {
		return false
	}
	if 4*took < 3*d.before { // this may be jitter, so it spoils only the present drain
		d.confirm(now, DrainEvery/2)
	}
	if now.Add(-took) < d.empty {
		return false
	}
	d.timeout.Stop()
	return !d.confirmed.Running(now)
}

// OnRelief records that the delay has fallen during a verdict, which shows that the throttled senders had caused it.
func (d *Drain) OnRelief(now member.Time, took time.Duration) {
	d.confirm(now, confirmedDrains*DrainEvery)
	d.before = min(d.before, 2*took)
}

// OnPrompt ends a drain, because the queue is empty.
func (d *Drain) OnPrompt() { d.timeout.Stop() }

// OnInFlight records that messages are still in the network, so that the queue needs more time to empty.
func (d *Drain) OnInFlight(now member.Time) { d.empty = now.Add(2*d.before + estimate.Slack) }

// OnAcquittal records that a drain has ended the verdict.
func (d *Drain) OnAcquittal(now member.Time) {
	d.acquitted.Start(now, estimate.RecoveryPeriods*d.period)
}

// OnDeficit records a deficit. Soon after an acquittal, it shows that drains are misleading on this network.
func (d *Drain) OnDeficit(now member.Time, trip time.Duration) {
	d.before = trip
	if d.acquitted.Running(now) {
		d.confirm(now, refutedDrains*DrainEvery)
	}
}

// OnNotice records that a peer has just measured a deficit, which spoils the present drain.
func (d *Drain) OnNotice(now member.Time) { d.confirm(now, DrainEvery/2) }

// OnLateRepair records repair traffic, which does not pause for drains.
func (d *Drain) OnLateRepair(now member.Time) { d.confirm(now, confirmedDrains*DrainEvery) }

// OnLeave ends a drain, and skips the next two.
func (d *Drain) OnLeave(now member.Time) {
	d.timeout.Stop()
	d.leaving.Start(now, 2*DrainEvery)
}

func (d *Drain) confirm(now member.Time, lasts time.Duration) {
	d.confirmed.Set(max(d.confirmed.End(), now.Add(lasts)))
}
