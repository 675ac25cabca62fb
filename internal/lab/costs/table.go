package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
)

const (
	home        = "internal/lab/costs"
	cellsFile   = home + "/cells.txt"
	figuresFile = home + "/figures.txt"

	editionRow = "edition"
)

// table is the content of the two files. In both, a row may end with "#" and a reason.
type table struct {
	edition string // figures of different editions were measured differently
	cells   []string
	long    map[string]bool
	reasons map[string]string // of the rows of cellsFile, by cell or editionRow

	release string  // the commit on which the figures were measured
	bounds  entries // what today's code must not be worse than
}

type (
	key     struct{ cell, figure string }
	entries map[key]entry
)

func newTable() *table {
	return &table{long: map[string]bool{}, reasons: map[string]string{}, bounds: entries{}}
}

func readTable(read func(file string) ([]byte, error)) (*table, error) {
	t := newTable()
	for file, parse := range map[string]func(row, reason string) error{cellsFile: t.parseCell, figuresFile: t.parseFigure} {
		text, err := read(file)
		if err != nil {
			return nil, err
		}
		for i, line := range strings.Split(string(text), "\n") {
			row, reason, _ := strings.Cut(line, "#")
			row = strings.TrimSpace(row)
			if row == "" {
				continue
			}
			if err := parse(row, strings.TrimSpace(reason)); err != nil {
				return nil, fmt.Errorf("%s:%d: %w", file, i+1, err)
			}
		}
	}
	return t, nil
}

func (t *table) parseCell(row, reason string) error {
	if edition, found := strings.CutPrefix(row, editionRow+" "); found {
		t.edition = edition
		t.reasons[editionRow] = reason
		return nil
	}
	name, long := strings.CutSuffix(row, " long")
	t.cells = append(t.cells, name)
	t.long[name] = long
	t.reasons[name] = reason
	_, err := cell.Parse(name)
	return err
}

func (t *table) parseFigure(row, reason string) error {
	if release, found := strings.CutPrefix(row, "release "); found {
		t.release = release
		return nil
	}
	var k key
	e := entry{reason: reason}
	_, err := fmt.Sscanln(row, &k.cell, &k.figure, &e.median, &e.high)
	t.bounds[k] = e
	return err
}

func (t *table) write() error { return os.WriteFile(figuresFile, t.format(), 0o644) }

const figuresHeader = `# The figures of the last release, or lower ones that were reached since then.
# A row that ends with a reason has a higher cost that was accepted since then.
# Written by tools/costs; see CONTRIBUTING.md. Columns: cell, figure, median, high.
`

func (t *table) format() []byte {
	text := fmt.Appendf(nil, "%srelease %s\n", figuresHeader, t.release)
	for _, name := range t.cells {
		text = append(text, '\n')
		for _, f := range figures {
			e, found := t.bounds[key{name, f.name}]
			if !found {
				continue
			}
			text = fmt.Appendf(text, "%s %-16s %8g %8g", name, f.name, e.median, e.high)
			if e.reason != "" {
				text = fmt.Appendf(text, " # %s", e.reason)
			}
			text = append(text, '\n')
		}
	}
	return text
}
