package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"

	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
)

func (s *session) check() error {
	if err := s.table.checkHistory(); err != nil {
		return err
	}
	worse, err := s.judge("")
	if err != nil {
		return err
	}
	if len(worse) > 0 {
		return fmt.Errorf("%d of %d cells are worse than the table allows", len(worse), len(s.cells))
	}
	fmt.Printf("ok: %d cells, compared with release %s\n", len(s.cells), s.table.release)
	return nil
}

// judge plays the cells on today's code, prints the worse ones as commands with a last argument, and returns them.
func (s *session) judge(argument string) (worse []finding, err error) {
	today, err := s.player("")
	if err != nil {
		return nil, err
	}
	findings, err := forEach(s.cells, func(name string) (finding, error) { return s.table.judge(today, name) })
	for i, f := range findings {
		if f.report != "" {
			fmt.Printf("--- FAIL: %s\n%s\ttools/costs show -seed %d %s\n", s.cells[i], f.report, *seedOffset, strings.TrimSpace(s.cells[i]+" "+argument))
			worse = append(worse, f)
		}
	}
	return worse, err
}

func (s *session) record() error {
	release, err := lastRelease()
	if err != nil {
		return err
	}
	if release != s.table.release && len(s.cells) < len(s.table.cells) {
		return fmt.Errorf("release %s is new, so all cells must be recorded: use -long without -cells", release)
	}
	s.table.release = release
	if err := s.measure(release, s.table.enter); err != nil {
		return err
	}
	return s.table.write()
}

func (s *session) accept(reason string, names []string) error {
	words := strings.Fields(reason)
	if len(words) < 2 {
		return fmt.Errorf("%q is no reason: say in a sentence what users get for the higher cost", reason)
	}
	chosen := slices.DeleteFunc(slices.Clone(figures), func(f figure) bool { return !slices.Contains(names, f.name) })
	if len(chosen) != len(names) {
		return fmt.Errorf("not all of %v are figures", names)
	}
	accepted := 0
	err := s.measure("", func(name string, runs []result) {
		for _, f := range chosen {
			if s.table.accept(name, f, runs, strings.Join(words, " ")) {
				accepted++
			}
		}
	})
	if err != nil {
		return err
	}
	if accepted == 0 {
		return errors.New("none of these figures is worse than the table allows")
	}
	fmt.Printf("changed %d rows of %s\n", accepted, figuresFile)
	return s.table.write()
}

func (s *session) show(name string, commits []string) error {
	if _, err := cell.Parse(name); err != nil {
		return err
	}
	s.cells = []string{name}
	titles, columns := []string{"median (high)", "table"}, []entries{s.table.bounds}
	var today []result
	for _, commit := range append(commits, "") {
		column := entries{}
		err := s.measure(commit, func(_ string, runs []result) {
			today = runs
			for _, f := range figures {
				if values := f.values(runs); len(values) > 0 {
					column[key{name, f.name}] = summarize(values)
				}
			}
		})
		if err != nil {
			return err
		}
		titles = append(titles, cmp.Or(commit, "today"))
		columns = append(columns, column)
	}
	text := strings.Join(titles, "\t") + "\t\n"
	for _, f := range figures {
		text += f.name + "\t"
		for _, column := range columns {
			if e, found := column[key{name, f.name}]; found {
				text += fmt.Sprintf("%g (%g)", e.median, e.high)
			}
			text += "\t"
		}
		text += s.table.verdict(name, f, today) + "\n"
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	_, err := w.Write([]byte(text))
	return cmp.Or(err, w.Flush())
}

// measure plays all seeds of the cells on a commit, and passes their runs to use, one cell after the other.
func (s *session) measure(commit string, use func(name string, runs []result)) error {
	p, err := s.player(commit)
	if err != nil {
		return err
	}
	all, err := forEach(s.cells, p.playAll)
	if err != nil {
		return err
	}
	for i, runs := range all {
		use(s.cells[i], runs)
	}
	return nil
}

// forEach calls f for several cells at a time, and returns the results in the order of the cells.
func forEach[T any](cells []string, f func(name string) (T, error)) ([]T, error) {
	results, errs := make([]T, len(cells)), make([]error, len(cells))
	slots := make(chan struct{}, max(*jobs, 1))
	var all sync.WaitGroup
	for i, name := range cells {
		slots <- struct{}{}
		all.Go(func() {
			results[i], errs[i] = f(name)
			<-slots
		})
	}
	all.Wait()
	return results, errors.Join(errs...)
}
