package evidence

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// run is the time for which a member was present in one epoch.
type run struct{ began, ended member.Time }

// Arrivals takes the start of a member's epoch for its arrival, unless the member was present at that time in an earlier run. So a node
// that has joined later counts the same arrivals as the others. Such a node knows no earlier runs, and may call itself stale without need.
func (n ledgerNode) Arrivals(after member.Time) (count int) {
	former := n.search.Former()
	for i := range n.swim.Len() {
		v := n.swim.Member(i)
		earlier, hasRestarted := n.earlierRuns[v.ID]
		wasPresent := hasRestarted && earlier.began <= after && after <= earlier.ended
		if wasPresent || n.swim.StartOf(v.Claim.Epoch) <= after {
			continue
		}
		wasInLastRun := slices.Contains(former, v.Name) || (v.ID == n.id && len(former) > 0)
		if !wasInLastRun {
			count++
		}
	}
	return count
}

// noteRestart remembers the earlier run of a member that has restarted while another one is missing.
func (c *Collector) noteRestart(now member.Time, e *effect.Event) {
	if e.Kind == effect.MemberForgotten {
		delete(c.earlierRuns, e.ID)
	}
	if e.Former == 0 || e.Former == e.Claim.Epoch {
		return
	}
	if len(c.census.Last().Missing) == 0 { // the present runs of all members precede the next loss
		c.earlierRuns = nil
		return
	}
	r, isNoted := c.earlierRuns[e.ID]
	if !isNoted {
		r.began = c.swim.StartOf(e.Former)
	}
	r.ended = now
	if since, wasAbsent := c.census.AbsentSince(e.ID); wasAbsent {
		r.ended = since
	}
	if c.earlierRuns == nil {
		c.earlierRuns = make(map[member.NodeID]run)
	}
	c.earlierRuns[e.ID] = r
}
