package agent

import (
	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/timeline"
)

// openTimeline opens the timeline. The data directory must be locked.
func (a *Agent) openTimeline() {
	a.timeline = timeline.Open(timeline.Config{Dir: a.cfg.DataDir, Prefixes: a.cfg.KVHistory})
}

// followTimeline begins to record what happens to a node that has not joined its cluster yet.
func (a *Agent) followTimeline(n *hearsay.Node) { a.running.Go(a.timeline.Follow(a.ctx, n)) }
