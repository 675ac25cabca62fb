package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// drain tests whether the messages of the cluster are the cause of a delay, as ProbeRTT does in BBR. All nodes whose windows
// hold messages back stop sending at the same moment of the wall clock, and ping. A queue of their own then empties, and the
// first prompt answer ends the drain, so the link is hardly ever idle. A delay that stays is not theirs, and is adopted.
type drain struct {
	wall int64 // what the wall clock showed at Time 0
	slot int64 // of drainEvery, at the last look

	timeout effect.Timer  // runs during a drain
	empty   member.Time   // when a queue of messages would be empty
	before  time.Duration // the smoothed round trip before the senders held back
	pinged  member.Time

	// confirmed runs after the delay has fallen. One drain may show nothing, since others have ended theirs first.
	confirmed effect.Timer
	acquitted effect.Timer // a drain has lately ended a verdict
	leaving   effect.Timer // see OnLeave
	heard     member.Time  // when a message of another member came last
}

const (
	// drainEvery is the time from one drain to the next. All nodes must have the same.
	drainEvery = 4 * time.Second
	// A delay that has fallen outweighs confirmedDrains, and a deficit that shows an acquittal wrong outweighs refutedDrains.
	confirmedDrains = 3
	refutedDrains   = 8
	// If others send during the drains, the verdict ends after noisyDrains without new evidence.
	noisyDrains = 2
)

// nextPing returns when the next ping of a drain is due.
func (d *drain) nextPing() member.Time { return d.pinged.Add(max(d.before/2, slack)) }

func (d *drain) deadline() member.Time {
	if d.timeout.Stopped() {
		return member.Never
	}
	return min(d.timeout.Deadline(), d.nextPing())
}

// postpone notes that messages are still in the network.
func (d *drain) postpone(now member.Time) { d.empty = now.Add(2*d.before + slack) }

// confirm keeps drains from ending the verdict for some time.
func (d *drain) confirm(now member.Time, lasts time.Duration) {
	d.confirmed.Set(max(d.confirmed.End(), now.Add(lasts)))
}

func (d *drain) onDeficit(now member.Time, trip time.Duration) {
	d.before = trip
	if d.acquitted.Running(now) {
		d.confirm(now, refutedDrains*drainEvery)
	}
}

// OnMessage notes that a message of another member has arrived.
func (c *Control) OnMessage(now member.Time) { c.drain.heard = now }

// OnLeave notes that this node is about to leave. The messages that it has accepted cannot wait for a drain.
func (c *Control) OnLeave(now member.Time) {
	c.drain.timeout.Stop()
	c.drain.leaving.Start(now, 2*drainEvery)
}

// SetWall says what the wall clock shows, in nanoseconds since 1970.
func (c *Control) SetWall(now member.Time, wall int64) { c.drain.wall = wall - int64(now) }

// Draining reports whether this node's messages wait for the end of a drain.
func (c *Control) Draining(now member.Time) bool { return c.drain.timeout.Running(now) }

// ProbeRTT begins a drain if one is due, and returns a peer to ping for it, if any. A node calls it in each step.
func (c *Control) ProbeRTT(now member.Time) (id member.NodeID, ping bool) {
	d := &c.drain
	slot := (d.wall + int64(now)) / int64(drainEvery)
	due := slot != d.slot && !d.leaving.Running(now) && c.limited(now) && c.queue.delayed.Running(now)
	d.slot = slot
	if d.timeout.Due(now) {
		d.timeout.Stop()
	}
	if due && !c.Draining(now) && !c.deficit.fresh.Running(now) {
		d.before = c.overall.Mean
		d.pinged = now.Add(d.before / 4) // an earlier ping would find the queue still full, and take room from messages
		d.postpone(now)
		d.timeout.Start(d.empty, 2*d.before+c.periods(2))
	}
	if !c.Draining(now) || now < d.nextPing() {
		return id, false
	}
	d.pinged = now
	return c.beside.of, true
}

// noteRelief takes an answer. A delay that falls when the senders hold back is theirs.
func (c *Control) noteRelief(now member.Time, p *path, took time.Duration, late bool) {
	if !c.deficit.verdict.Running(now) {
		return
	}
	d := &c.drain
	if !late || 5*took < 2*d.before {
		d.confirm(now, confirmedDrains*drainEvery)
		d.before = min(d.before, 2*took)
	}
	if c.Draining(now) && 4*took < 3*d.before { // it may be jitter, so it only spoils this drain
		d.confirm(now, drainEvery/2)
	}
	tested := c.Draining(now) && now.Add(-took) >= d.empty
	if tested || !late {
		d.timeout.Stop()
	}
	quiet := now.Sub(d.heard) > took+slack // otherwise the queue may be that of members that do not drain
	conclusive := quiet || now.Sub(c.deficit.fresh.End()) > noisyDrains*drainEvery
	if !tested || d.confirmed.Running(now) || c.wasBacklogged(now) || !conclusive {
		return
	}
	c.deficit.verdict.Stop()
	d.acquitted.Start(now, c.periods(recoveryPeriods))
	if quiet {
		c.adopt(now, p, took)
	}
}

// OnLateRepair notes that a pull has just moved a message which was lost long ago. The repair of a flood does not stop
// for a drain, so a delay that stays is still the cluster's own.
func (c *Control) OnLateRepair(now member.Time) { c.drain.confirm(now, confirmedDrains*drainEvery) }
