package problem

import (
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
)

const (
	// historyFor is how long an ended problem is remembered: long enough to learn what happened in the night.
	historyFor = day
	// historyMax bounds the ended problems, and endedCauseMax the cause of each. Together they make about 100 kB.
	historyMax    = 200
	endedCauseMax = 300
)

// History remembers the problems that have ended, of this agent and of those whose problems it sees. So one
// agent can tell the story of its cluster, and that costs no traffic. Its zero value is empty. It is not safe
// for concurrent use.
type History struct {
	// Ended is in the order of the ends. It may be set before the first step.
	Ended []api.EndedProblem

	open map[owned]api.AgentProblem
}

// owned identifies a problem.
type owned struct {
	nodeID string
	code   api.ProblemCode
}

// Step takes all problems that are listed now, and reports whether Ended has got a new one. A problem of a member
// that isSilent has not ended: nobody knows what became of it.
func (h *History) Step(now time.Time, listed []api.AgentProblem, isSilent func(nodeID string) bool) (grown bool) {
	before := h.open
	h.open = make(map[owned]api.AgentProblem, len(listed))
	for _, p := range listed {
		key := owned{p.NodeID, p.Code}
		if first, goesOn := before[key]; goesOn { // the member may have restarted meanwhile
			p.Since = first.Since
		}
		h.open[key] = p
	}
	byStart := func(p, q api.AgentProblem) int { return p.Since.Compare(q.Since) }
	for _, p := range slices.SortedFunc(maps.Values(before), byStart) {
		key := owned{p.NodeID, p.Code}
		switch _, goesOn := h.open[key]; {
		case goesOn:
		case isSilent(p.NodeID):
			h.open[key] = p
		default:
			grown = true
			h.add(api.EndedProblem{
				Node: p.Node, Code: p.Code, Severity: p.Severity, Cause: fault.OneLine(p.Cause, endedCauseMax),
				Since: p.Since, Until: now.UTC().Truncate(time.Second),
			})
		}
	}
	h.Ended = slices.DeleteFunc(h.Ended, func(p api.EndedProblem) bool { return now.Sub(p.Until) > historyFor })
	return grown
}

// add makes room at the cost of the most frequent code, so that one that flaps does not push out the others.
func (h *History) add(ended api.EndedProblem) {
	h.Ended = append(h.Ended, ended)
	if len(h.Ended) <= historyMax {
		return
	}
	counts, most := make(map[api.ProblemCode]int), 0
	for _, p := range h.Ended {
		counts[p.Code]++
		most = max(most, counts[p.Code])
	}
	oldest := slices.IndexFunc(h.Ended, func(p api.EndedProblem) bool { return counts[p.Code] == most })
	h.Ended = slices.Delete(h.Ended, oldest, oldest+1)
}
