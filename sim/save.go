package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/frontend/storage"
)

// A simulated disk takes saveTime for a save that somebody waits for. While it hangs, the save fails after
// saveLimit, as that of a real node does.
const (
	saveTime  = time.Millisecond
	saveLimit = 8 * time.Second
)

// factLimits returns the limits of each node's shared facts.
func (c *Cluster) factLimits() facts.Limits {
	if keeper, ok := c.opts.Watch.(storage.Keeper); ok {
		return keeper.FactLimits()
	}
	return facts.Limits{}
}

// save carries out [core.Output.Save].
func (c *Cluster) save(n *node) {
	if keeper, ok := c.opts.Watch.(storage.Keeper); ok {
		keeper.Save(n.index)
		return
	}
	life, began := n.life, c.now
	var try func()
	try = func() {
		waited := c.now.Sub(began)
		switch {
		case n.life != life:
		case n.paused, n.hung && waited < saveLimit:
			c.After(min(waited, saveLimit/16), try)
		default:
			n.flush()
			c.Step(n.index, &core.Saved{Failed: n.hung})
		}
	}
	c.After(saveTime, try)
}
