package swarm

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/facts"
)

// sharing makes nodes write shared facts.
type sharing struct {
	*play
	values *values
}

// write makes a node write or delete a shared fact.
func (sh *sharing) write(slot int, w *Write) {
	if w.Do == erase {
		sh.c.Step(slot, &core.Erase{Key: w.Key})
		return
	}
	sh.c.Step(slot, &core.Write{Change: facts.Change{Key: w.Key, Value: sh.values.next(w.Len), TTL: time.Duration(w.For), Lease: w.Lease}})
}

// agree reports whether nodes know of the same shared writes.
func (sh *sharing) agree(nodes []int) bool {
	for _, slot := range nodes {
		if sh.c.Machine(slot).SharedRoots() != sh.c.Machine(nodes[0]).SharedRoots() {
			return false
		}
	}
	return true
}
