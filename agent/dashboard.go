package agent

import (
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/member"
)

// inMaintenance returns a function that reads the reasons of the members in maintenance mode, also while the catalog hangs.
func (a *Agent) inMaintenance() func() map[member.NodeID]string {
	return hang.Latest(&a.watches.agent, "the catalog", a.catalog.InMaintenance)
}
