package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
)

const (
	firstSeeds = 3  // are enough for a cell that shows nothing suspect
	fullSeeds  = 15 // are played before a cell fails
)

// seedsOf returns how many seeds make a record. Large cells get fewer: a run of theirs takes seconds, and its
// figures are means of many nodes.
func seedsOf(name string) int {
	c, _ := cell.Parse(name) // the player reports a wrong name
	switch {
	case c.Nodes > 64:
		return firstSeeds
	case c.Nodes > 16:
		return 7
	}
	return fullSeeds
}

// playWhile plays the first seeds of a cell, and the others as long as undecided says so.
func (p player) playWhile(name string, undecided func([]result) bool) (runs []result, err error) {
	for seed := range fullSeeds {
		if seed >= firstSeeds && !undecided(runs) {
			break
		}
		r, err := p(name, seed+1)
		if err != nil {
			return nil, err
		}
		runs = append(runs, r)
	}
	return runs, nil
}

func (p player) playAll(name string) ([]result, error) {
	return p.playWhile(name, func(runs []result) bool { return len(runs) < seedsOf(name) })
}

// exceeded returns the figures of a cell that are worse than their bounds in a share of the runs.
func (t *table) exceeded(name string, runs []result, s share) []figure {
	return slices.DeleteFunc(slices.Clone(figures), func(f figure) bool {
		bound, found := t.bounds[key{name, f.name}]
		return !found || !f.exceeds(runs, bound, s)
	})
}

// A finding says how a cell is worse than the table allows.
type finding struct {
	report string // a line for each figure; empty if none is worse
	wrong  bool   // one of them counts wrong results
}

// judge plays a cell, and compares it with the table.
func (t *table) judge(p player, name string) (worse finding, err error) {
	if _, found := t.bounds[key{name, "stuck"}]; !found {
		return finding{}, fmt.Errorf("%s has no figures yet: see tools/costs record", name)
	}
	runs, err := p.playWhile(name, func(runs []result) bool { return len(t.exceeded(name, runs, suspect)) > 0 })
	for _, f := range t.exceeded(name, runs, failing) {
		bound := t.bounds[key{name, f.name}]
		worse.wrong = worse.wrong || isFault(f.name)
		worse.report += fmt.Sprintf("\t%s is %g, was %g, limit %g\n",
			f.name, summarize(f.values(runs)).median, bound.median, round(f.limit(bound)))
	}
	return worse, err
}

// enter replaces the figures of a cell with those of some runs.
func (t *table) enter(name string, runs []result) {
	for _, f := range figures {
		k := key{name, f.name}
		delete(t.bounds, k)
		if e, right := f.record(runs); right {
			t.bounds[k] = e
		}
	}
}

// isWorse reports whether a figure has risen, even if not far enough to fail.
func (t *table) isWorse(name string, f figure, runs []result) bool {
	bound, found := t.bounds[key{name, f.name}]
	return found && f.exceeds(runs, bound, risen)
}

// accept makes today's value of a figure its bound, if the value is worse. It reports whether it has done so.
func (t *table) accept(name string, f figure, runs []result, reason string) bool {
	if !t.isWorse(name, f, runs) {
		return false
	}
	e := summarize(f.values(runs))
	e.reason = reason
	t.bounds[key{name, f.name}] = e
	return true
}

// traded reports whether the table has accepted a worse value of a figure on the same kind of network. The
// trade holds for drawn cells, too, but never for wrong results. A trade for one operation does not hold for them.
func (t *table) traded(drawn key) bool {
	network := drawn.cell[:strings.IndexAny(drawn.cell, ":/")]
	for k, e := range t.bounds {
		if k.figure != drawn.figure || isFault(k.figure) || e.reason == "" {
			continue
		}
		if c, err := cell.Parse(k.cell); err == nil && c.Operation == "" && c.Network == network {
			return true
		}
	}
	return false
}

// verdict says for people how a figure compares with the table.
func (t *table) verdict(name string, f figure, runs []result) string {
	if bound, found := t.bounds[key{name, f.name}]; found && f.exceeds(runs, bound, failing) {
		return "FAILS"
	}
	if t.isWorse(name, f, runs) {
		return "worse"
	}
	return ""
}
