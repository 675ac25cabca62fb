package timeline

import (
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// A check carries the index at which it got its status, and most indexes are also the time. But a node that has restarted
// uses indexes up to an hour ahead, and each registration of an external check renews its index. In these cases the
// timeline remembers when it first saw the status.

const (
	// indexSlack is how far an index may be ahead of this agent's clock and still count as the time.
	indexSlack = time.Second
	// goneKept is for how long the status of a removed check is remembered. The check may return with its node.
	goneKept = time.Hour
)

type checkKey struct{ node, check string }

// status says when a check got its status. Its JSON form is stored.
type status struct {
	Node   string          `json:"node"`
	Check  string          `json:"check"`
	Status services.Status `json:"status"`
	Index  uint64          `json:"index,omitempty"` // 0 for an external check
	Since  time.Time       `json:"since"`

	// gone is when the check was removed, or when the agent started, until it has seen the check again.
	gone       time.Time
	wasRemoved bool
}

// describes reports whether a record, which may be nil, is about the present status of a check.
func (s *status) describes(k *services.Check) bool {
	return s != nil && s.Status == k.Status && (s.Index == k.Changed || (s.Index == 0 && !s.wasRemoved))
}

type statuses struct {
	ledger[status]
	byCheck map[checkKey]*status
}

func (s *statuses) load(files *series, records []*status, now time.Time) {
	for _, r := range records {
		r.gone = now
		s.byCheck[checkKey{r.Node, r.Check}] = r
	}
	s.begin(files, len(s.byCheck), len(records))
}

// note takes a new or changed check, and returns since when it has had its status.
func (s *statuses) note(c *services.Change, now time.Time) time.Time {
	k := c.NewCheck
	key := checkKey{k.Node, k.ID}
	old := s.byCheck[key]
	if old.describes(k) {
		old.gone, old.wasRemoved = time.Time{}, false
		return old.Since
	}
	indexed := services.TimeOf(k.Changed)
	isExternal := c.Member.IsZero()
	if !isExternal && !indexed.After(now.Add(indexSlack)) {
		s.replace(old, nil)
		delete(s.byCheck, key)
		return notAfter(indexed, now)
	}
	next := &status{Node: k.Node, Check: k.ID, Status: k.Status, Since: stamp(notAfter(indexed, now))}
	if !isExternal {
		next.Index = k.Changed
	}
	s.replace(old, next)
	s.byCheck[key] = next
	return next.Since
}

func (s *statuses) remove(k *services.Check, now time.Time) {
	if old := s.byCheck[checkKey{k.Node, k.ID}]; old != nil {
		old.gone, old.wasRemoved = now, true
	}
}

func (s *statuses) sweep(now time.Time) {
	maps.DeleteFunc(s.byCheck, func(_ checkKey, r *status) bool {
		isOld := !r.gone.IsZero() && now.Sub(r.gone) > goneKept
		if isOld {
			s.replace(r, nil)
		}
		return isOld
	})
}

func (s *statuses) all() []*status { return slices.Collect(maps.Values(s.byCheck)) }

// Since returns since when a check of the catalog has had its status; zero if that is not known.
func (t *Timeline) Since(k *services.Check) time.Time {
	if services.FailsWithNode(k) {
		if n := t.catalog.Load().NodeNamed(k.Node); n != nil && n.State.Gone() {
			return stamp(n.Since)
		}
		return time.Time{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	returned := t.returned[k.Node]
	if services.IsMemberCheck(k) {
		return returned
	}
	since := stamp(notAfter(services.TimeOf(k.Changed), time.Now()))
	if s := t.statuses.byCheck[checkKey{k.Node, k.ID}]; s.describes(k) {
		since = s.Since
	}
	if k.Status != services.Critical && returned.After(since) { // it was critical while its node was dead
		return returned
	}
	return since
}

// noteReturn remembers when a member came back after its death.
func (t *Timeline) noteReturn(e *hearsay.Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	name := e.Member.Name
	at, hasDied := t.returned[name]
	isBack := e.Kind == hearsay.Joined || e.Kind == hearsay.Recovered
	switch {
	case e.Kind == hearsay.Died:
		t.returned[name] = time.Time{}
	case e.Kind == hearsay.Forgotten:
		delete(t.returned, name)
	case isBack && hasDied && at.IsZero():
		t.returned[name] = stamp(e.Time)
	}
}
