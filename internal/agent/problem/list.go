package problem

import (
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
	"github.com/hearsay-gossip/hearsay/view"
)

const (
	// Every is the longest time between two steps.
	Every = fault.Every
	// A counter keeps rising if it has done so twice within risingFor. Nodes retry more often than that.
	risingFor = time.Minute
)

// List has the problems of one agent. Its zero value is an empty list. It is not safe for concurrent use.
type List struct {
	tracks []fault.Track // of each kind
	clock  fault.Clock
	self   view.Member // as of the last step

	misplaced, foreign, refusing counter
}

// Changes are the problems that have begun and ended in one step.
type Changes struct{ Began, Ended []api.AgentProblem }

// Step brings the list up to date. The time of the sight must not go backwards.
func (l *List) Step(s *Sight) (changes Changes) {
	if l.tracks == nil {
		l.tracks = make([]fault.Track, len(Kinds))
	}
	l.clock.Advance(s.Now)
	l.self = s.Self
	s.misplaced, s.foreign = l.misplaced.rising(s.Now, s.Misplaced), l.foreign.rising(s.Now, s.Foreign)
	s.refusing = l.refusing.rising(s.Now, s.RefusedClients)
	for i := range Kinds {
		k, t := &Kinds[i], &l.tracks[i]
		before, f := *t, k.rule(s)
		t.Step(&l.clock, fault.Finding{Cause: f.cause, Since: f.since}, k.patience)
		switch {
		case t.IsListed() && !before.IsListed():
			changes.Began = append(changes.Began, l.problem(k, t))
		case !t.IsListed() && before.IsListed():
			changes.Ended = append(changes.Ended, l.problem(k, &before))
		}
	}
	return changes
}

// Problems returns the problems as of the last step, in the order of [Kinds].
func (l *List) Problems() (all []api.AgentProblem) {
	for i := range l.tracks {
		if t := &l.tracks[i]; t.IsListed() {
			all = append(all, l.problem(&Kinds[i], t))
		}
	}
	return all
}

func (l *List) problem(k *Kind, t *fault.Track) api.AgentProblem {
	return api.AgentProblem{
		Node: l.self.Name, NodeID: l.self.ID.String(), Code: k.Code, Severity: k.Severity,
		Cause: t.Listed.Cause, Since: t.Listed.Since, Remedy: k.Remedy(),
	}
}

// counter follows a number that only grows.
type counter struct {
	value        uint64
	rose, before time.Time // the last two steps in which it had grown
}

// rising takes the present value, and reports whether the counter keeps rising.
func (c *counter) rising(now time.Time, value uint64) bool {
	if value > c.value {
		c.value, c.rose, c.before = value, now, c.rose
	}
	return !c.before.IsZero() && now.Sub(c.before) < risingFor
}
