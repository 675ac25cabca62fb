package problem

import (
	"cmp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/client/api"
)

const (
	// Every is the longest time between two steps. Each wakes an idle agent, and a problem is listed up
	// to that much after its patience has ended.
	Every = 5 * time.Second
	// pauseMin is the time between two steps that shows that the process did not run.
	pauseMin = 3 * Every
	// A counter keeps rising if it has done so twice within risingFor. Nodes retry more often than that.
	risingFor = time.Minute
	// causeMax bounds a cause, in bytes: errors of five seeds fit.
	causeMax = 1000
)

// List has the problems of one agent. Its zero value is an empty list. It is not safe for concurrent use.
type List struct {
	tracks []track   // of each kind
	last   time.Time // of the last step
	// awake is when the process started, or went on after a pause. Only the time since then counts
	// against a patience: what was under way meanwhile had no chance to end.
	awake time.Time

	misplaced, foreign, refusing counter
}

// track follows the findings of one kind.
type track struct {
	seen    time.Time         // when the present run of findings was first seen; zero if there is none
	problem *api.AgentProblem // nil unless it is listed
}

// Changes are the problems that have begun and ended in one step.
type Changes struct{ Began, Ended []api.AgentProblem }

// Step brings the list up to date. The time of the sight must not go backwards.
func (l *List) Step(s *Sight) (changes Changes) {
	if l.tracks == nil || s.Now.Sub(l.last) >= pauseMin {
		l.awake = s.Now
	}
	if l.tracks == nil {
		l.tracks = make([]track, len(Kinds))
	}
	l.last = s.Now
	s.misplaced, s.foreign = l.misplaced.rising(s.Now, s.Misplaced), l.foreign.rising(s.Now, s.Foreign)
	s.refusing = l.refusing.rising(s.Now, s.RefusedClients)
	for i := range Kinds {
		before := l.tracks[i].problem
		now := l.tracks[i].step(&Kinds[i], s, l.awake)
		switch {
		case before == nil && now != nil:
			changes.Began = append(changes.Began, *now)
		case before != nil && now == nil:
			changes.Ended = append(changes.Ended, *before)
		}
	}
	return changes
}

// step applies the rule of a kind, and returns the problem; nil if there is none.
func (t *track) step(k *Kind, s *Sight, awake time.Time) *api.AgentProblem {
	f := k.rule(s)
	if f.cause == "" {
		*t = track{}
		return nil
	}
	t.seen = cmp.Or(t.seen, s.Now)
	since := cmp.Or(f.since, t.seen)
	lasted := s.Now.Sub(since) >= k.patience
	switch {
	case !lasted: // also if a younger finding has taken the place of the listed one
		t.problem = nil
	case t.problem != nil:
		t.problem.Cause = oneLine(f.cause, causeMax)
	case s.Now.Sub(awake) >= k.patience:
		t.problem = &api.AgentProblem{
			Node: s.Self.Name, NodeID: s.Self.ID.String(), Code: k.Code, Severity: k.Severity,
			Cause: oneLine(f.cause, causeMax), Since: since.UTC().Truncate(time.Second), Remedy: k.Remedy(),
		}
	}
	return t.problem
}

// Problems returns the problems as of the last step, in the order of [Kinds].
func (l *List) Problems() (all []api.AgentProblem) {
	for _, t := range l.tracks {
		if t.problem != nil {
			all = append(all, *t.problem)
		}
	}
	return all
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

// oneLine returns a text without what could disturb a terminal, a header or a log, in at most limit
// bytes. Causes quote peers, files and commands.
func oneLine(text string, limit int) string {
	text = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, strings.ReplaceAll(text, "\n", "; "))
	const ellipsis = "…"
	if len(text) <= limit {
		return text
	}
	if limit < len(ellipsis) {
		return ""
	}
	end := limit - len(ellipsis)
	for !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + ellipsis
}
