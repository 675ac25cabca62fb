package stores

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/swarm"
)

// Shrink returns a smaller plan that violates the same invariant: acts are left
// out by delta debugging (Zeller, Hildebrandt, TSE 2002), then the network is
// mended and the run made shorter, as far as that goes.
func Shrink(p *Plan, found *check.Violation) *Plan {
	return shrink(p, found, func(p *Plan) *check.Violation { return Run(p, nil).Found })
}

func shrink(p *Plan, found *check.Violation, play func(*Plan) *check.Violation) *Plan {
	best := *p
	try := func(change func(*Plan)) bool {
		c := best
		c.Acts = slices.Clone(best.Acts)
		change(&c)
		v := play(&c)
		if v == nil || v.Invariant != found.Invariant {
			return false
		}
		best, found = c, v
		return true
	}
	for before := -1; before != len(best.Acts); {
		before = len(best.Acts)
		for size := len(best.Acts); size >= 1; size /= 2 {
			for at := 0; at < len(best.Acts); {
				end := min(at+size, len(best.Acts))
				if !try(func(c *Plan) { c.Acts = slices.Delete(c.Acts, at, end) }) {
					at = end
				}
			}
		}
		for _, usual := range []func(*Plan){
			func(c *Plan) { c.Loss = 0 },
			func(c *Plan) { c.Twice = 0 },
			func(c *Plan) { c.Late, c.Delay = 0, 0 },
			func(c *Plan) {
				c.Horizon = min(c.Horizon, swarm.Duration(found.Time.Truncate(time.Second)+time.Second))
			},
			func(c *Plan) { c.Nodes = c.used() },
		} {
			try(usual)
		}
		for i := range best.Acts {
			try(func(c *Plan) { c.Acts[i].Len = 0 })
			try(func(c *Plan) { c.Acts[i].TTL = 0 })
			try(func(c *Plan) { c.Acts[i].Lease = false })
			try(func(c *Plan) { c.Acts[i].At = swarm.Duration(time.Duration(c.Acts[i].At).Round(time.Second)) })
		}
	}
	return &best
}

// used returns how many nodes have something to do in a plan, two at least.
func (p *Plan) used() int {
	n := 2
	for i := range p.Acts {
		n = max(n, p.Acts[i].Node)
	}
	return n
}
