package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// calm finds the times in which a cluster that was whole has no faults but cuts and half failures, and
// these stay the same. In them it is known what each node must have and say.
type calm struct {
	*play
	roster *roster

	noisyUntil time.Duration // other faults have an effect until then
	// whole: all nodes have listed each other as alive, after the noise and after the last end of a fault.
	whole bool
	since time.Duration // when it became whole, or when the last fault began after that
	// gradual: the faults have not all begun at once, in a cluster that was whole, or a member was retired.
	gradual bool
}

// inflicted notes a fault that begins. others are the cuts and half failures that go on.
func (c *calm) inflicted(f *Fault, others []*Fault) {
	switch {
	case f.Op == Skew || f.Op == HungDisk:
	case f.Op == Cut || slices.Contains(halfFailures, f.Op):
		c.since = c.c.Now()
		c.gradual = !c.whole || slices.ContainsFunc(others, func(other *Fault) bool { return other.At != f.At })
		c.after(time.Duration(f.For), func() { c.disturb(0) })
	case f.Op == Jump:
		c.disturb(0)
	case f.Op == Slow:
		c.disturb(time.Duration(f.For + waitingMax*f.Delay))
	case f.Op == Narrow: // its queue may take minutes to drain
		c.disturb(time.Duration(f.For) + c.s.healLimit())
	default:
		c.disturb(time.Duration(f.For + f.Delay))
	}
}

// acted notes an act of the workload. To retire a member changes who counts as missing.
func (c *calm) acted(w *Write) {
	if w.Do == retire {
		c.gradual = true
	}
}

// disturb notes that something else has an effect for a time.
func (c *calm) disturb(d time.Duration) {
	c.noisyUntil = max(c.noisyUntil, c.c.Now()+d)
	c.whole, c.gradual = false, true
}

// lasted looks at the cluster, and returns for how long it has been calm.
func (c *calm) lasted() time.Duration {
	lossy := c.c.Network().Loss > 0
	abandoned := c.over && len(c.s.Leftovers) > 0
	absent := slices.ContainsFunc(c.roster.slots, func(slot int) bool { return c.c.StateOf(slot, slot) != member.Alive })
	if lossy || abandoned || absent || c.c.Now() <= c.noisyUntil {
		c.disturb(0)
		return 0
	}
	if !c.whole {
		c.whole, c.since = c.allAlive(), c.c.Now()
	}
	return c.c.Now() - c.since
}

// allAlive reports whether all nodes are healthy, and list each other and nobody else as alive.
func (c *calm) allAlive() bool {
	for _, slot := range c.roster.slots {
		if m := c.c.Machine(slot); m.Health() > 0 || m.Live() != c.s.Nodes {
			return false
		}
	}
	return c.c.Full()
}
