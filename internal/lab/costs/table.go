package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
)

const (
	home      = "internal/lab/costs"
	cellsFile = home + "/cells.txt"
	bestFile  = home + "/best.txt"
	worseFile = home + "/worse.txt"
)

// table is the content of the three files.
type table struct {
	edition     string // figures of different editions were measured differently
	cells       []string
	long        map[string]bool
	best, worse entries
}

type (
	key     struct{ cell, figure string }
	entries map[key]entry
)

func newTable() *table { return &table{long: map[string]bool{}, best: entries{}, worse: entries{}} }

// bound returns the entry that today's code must not be worse than.
func (t *table) bound(k key) (entry, bool) {
	if e, found := t.worse[k]; found {
		return e, true
	}
	e, found := t.best[k]
	return e, found
}

func readTable(read func(file string) ([]byte, error)) (*table, error) {
	t := newTable()
	for file, parse := range map[string]func(string) error{cellsFile: t.parseCell, bestFile: t.best.parse, worseFile: t.worse.parse} {
		text, err := read(file)
		if err != nil {
			return nil, err
		}
		for i, line := range strings.Split(string(text), "\n") {
			if line == "" || line[0] == '#' {
				continue
			}
			if err := parse(line); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, i+1, err)
			}
		}
	}
	return t, nil
}

func (t *table) parseCell(line string) error {
	if edition, found := strings.CutPrefix(line, "edition "); found {
		t.edition = edition
		return nil
	}
	name, long := strings.CutSuffix(line, " long")
	t.cells = append(t.cells, name)
	t.long[name] = long
	_, err := cell.Parse(name)
	return err
}

func (all entries) parse(line string) error {
	var k key
	var e entry
	_, err := fmt.Sscanln(line, &k.cell, &k.figure, &e.median, &e.high, &e.source)
	all[k] = e
	return err
}

func (t *table) write() error {
	return cmp.Or(
		os.WriteFile(bestFile, t.format(t.best, "The best figures that a release has had, and gains since then."), 0o644),
		os.WriteFile(worseFile, t.format(t.worse, "Figures that are worse than the best. This list can only shrink."), 0o644),
	)
}

func (t *table) format(all entries, title string) []byte {
	text := fmt.Appendf(nil, "# %s\n# Written by tools/costs; see docs/internals/costs.md. Columns: cell, figure, median, high, source.\n", title)
	for _, name := range t.cells {
		gap := "\n"
		for _, f := range figures {
			if e, found := all[key{name, f.name}]; found {
				text = fmt.Appendf(text, "%s%s %-16s %8g %8g %s\n", gap, name, f.name, e.median, e.high, e.source)
				gap = ""
			}
		}
	}
	return text
}
