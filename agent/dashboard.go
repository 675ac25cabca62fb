package agent

import (
	"github.com/hearsay-gossip/hearsay/internal/agent/journal"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/member"
)

// keepJournal begins to record the events that the dashboard shows.
func (a *Agent) keepJournal() *journal.Journal {
	j, run := journal.Keep(a.ctx, journal.Sources{Node: a.node, Catalog: a.catalog, Messages: a.recent, MessageMax: a.cfg.MaxMessageSize})
	a.running.Go(run)
	return j
}

// inMaintenance returns a function that reads the reasons of the members in maintenance mode, also while the catalog hangs.
func (a *Agent) inMaintenance() func() map[member.NodeID]string {
	return hang.Latest(&a.watches.agent, "the catalog", a.catalog.InMaintenance)
}
