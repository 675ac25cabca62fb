package fault

import (
	"cmp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	// Every is the longest time between two steps. Each wakes an idle node, and a problem is listed up
	// to that much after its patience has ended.
	Every = 5 * time.Second
	// pauseMin is the time between two steps that shows that the process did not run.
	pauseMin = 3 * Every
	// CauseMax bounds a cause, in bytes: errors of five seeds fit.
	CauseMax = 1000
)

// Problem is a finding that has lasted long enough.
type Problem struct {
	Code, Severity, Cause string
	Since                 time.Time
}

// Clock has the times of a list's steps. Its zero value is before the first one.
type Clock struct {
	now time.Time
	// awake is when the process started, or went on after a pause. Only the time since then counts
	// against a patience: what was under way meanwhile had no chance to end.
	awake time.Time
}

// Advance begins a step. The time must not go backwards.
func (c *Clock) Advance(now time.Time) {
	if c.now.IsZero() || now.Sub(c.now) >= pauseMin {
		c.awake = now
	}
	c.now = now
}

// Track follows the findings of one kind. Its zero value has seen none.
type Track struct {
	// Listed is the problem, with its cause in one line; zero unless the finding has lasted long enough.
	Listed Finding

	seen time.Time // when the present run of findings was first seen; zero if there is none
}

// IsListed reports whether there is a problem.
func (t *Track) IsListed() bool { return t.Listed.Cause != "" }

// Step takes the present finding.
func (t *Track) Step(c *Clock, f Finding, patience time.Duration) {
	if f.Cause == "" {
		*t = Track{}
		return
	}
	t.seen = cmp.Or(t.seen, c.now)
	since := cmp.Or(f.Since, t.seen)
	switch {
	case c.now.Sub(since) < patience: // also if a younger finding has taken the place of the listed one
		t.Listed = Finding{}
	case t.IsListed():
		t.Listed.Cause = OneLine(f.Cause, CauseMax)
	case c.now.Sub(c.awake) >= patience:
		t.Listed = Finding{OneLine(f.Cause, CauseMax), since.UTC().Truncate(time.Second)}
	}
}

// List has the problems of an embedded node. Its zero value is an empty list. It is not safe for concurrent use.
type List struct {
	clock  Clock
	tracks []Track // of each kind
}

// Step brings the list up to date. It returns the problems in the order of [Kinds], and those that have begun and ended.
func (l *List) Step(now time.Time, s *Sight) (all, began, ended []Problem) {
	if l.tracks == nil {
		l.tracks = make([]Track, len(Kinds))
	}
	l.clock.Advance(now)
	for i := range Kinds {
		k, t := &Kinds[i], &l.tracks[i]
		before := *t
		t.Step(&l.clock, k.Find(s), k.Patience)
		if t.IsListed() {
			all = append(all, k.problem(t))
		}
		switch {
		case t.IsListed() && !before.IsListed():
			began = append(began, k.problem(t))
		case !t.IsListed() && before.IsListed():
			ended = append(ended, k.problem(&before))
		}
	}
	return all, began, ended
}

func (k *Kind) problem(t *Track) Problem {
	return Problem{Code: k.Code, Severity: k.Severity, Cause: t.Listed.Cause, Since: t.Listed.Since}
}

// OneLine returns a text without what could disturb a terminal, a header or a log, in at most limit
// bytes. Causes quote peers, files and commands.
func OneLine(text string, limit int) string {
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
