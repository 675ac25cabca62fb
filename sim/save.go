package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core"
)

// A simulated disk takes saveTime for a save that somebody waits for. While it hangs, the save fails after
// saveLimit, as that of a real node does.
const (
	saveTime  = time.Millisecond
	saveLimit = 8 * time.Second
)

// Saver is a [Watcher] that takes the place of the disks when nodes ask for saves.
type Saver interface {
	// Save is called for [core.Output.Save]. The node must get a [core.Saved] later, unless it ends first.
	Save(node int)
}

// WithFacts returns the backup with other shared facts: the records of a state.
func (b Backup) WithFacts(records [][]byte) Backup {
	b.of.disk = records
	return b
}

// save carries out [core.Output.Save].
func (c *Cluster) save(n *node) {
	if saver, ok := c.opts.Watch.(Saver); ok {
		saver.Save(n.index)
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
			c.Step(n.index, &core.Saved{Failed: n.hung})
		}
	}
	c.After(saveTime, try)
}
