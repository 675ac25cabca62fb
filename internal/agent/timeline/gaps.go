package timeline

import (
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// An agent that runs can miss changes too. After a pause or a partition it learns the present state, and not how that came about.

// Review records the changes that no event announces. It must be called every few seconds.
func (t *Timeline) Review() {
	t.noteFreshness()
	t.reviewHosts()
}

// noteFreshness looks whether the node is stale, and records a gap when that has ended.
func (t *Timeline) noteFreshness() {
	now, fresh := stamp(time.Now()), t.node.Freshness()
	t.mu.Lock()
	defer t.mu.Unlock()
	if fresh.Age == 0 && t.absence == nil {
		return
	}
	t.complete = now
	switch {
	case t.absence == nil:
		began := stamp(now.Add(-min(fresh.Age, now.Sub(t.started))))
		t.absence = &Entry{Kind: api.KindGap, First: began, Detail: "this agent had stale data (" + string(fresh.Cause) + ")"}
	case fresh.Age == 0:
		t.absence.Time = now
		t.offer(t.absence, scope{objects, api.KindGap, ""}, scope{level: allMembers})
		t.absence = nil
	}
}

// noteMissed ends the complete part of the timeline at an event that says that the agent has missed changes.
func (t *Timeline) noteMissed(e *hearsay.Event) {
	wasAway := e.Kind == hearsay.Paused && e.Elapsed > absenceMin
	if wasAway || e.Kind == hearsay.Resync {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.complete = stamp(time.Now())
	}
}

// markStale says in a result if the node is missing changes right now.
func (t *Timeline) markStale(r *Result) {
	if t.node == nil {
		return
	}
	if fresh := t.node.Freshness(); fresh.Age > 0 {
		r.CompleteSince = stamp(time.Now())
		r.Problems = append(r.Problems, "the timeline may lack the latest changes, because this agent has stale data ("+string(fresh.Cause)+")")
	}
}
