package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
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
	fmt.Printf("ok: %d cells; %s lists %d figures\n", len(s.cells), worseFile, len(s.table.worse))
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

func (s *session) shrink() error {
	open := map[string]bool{} // cells with a listed figure, or with wrong results in all releases
	for k := range s.table.worse {
		open[k.cell] = true
	}
	for k, e := range s.table.best {
		if e.high > 0 && isFault(k.figure) {
			open[k.cell] = true
		}
	}
	s.cells = slices.DeleteFunc(s.cells, func(name string) bool { return !open[name] })
	before := len(s.table.worse)
	if err := s.measure("", s.table.shrink); err != nil {
		return err
	}
	fmt.Printf("%s lists %d figures, was %d\n", worseFile, len(s.table.worse), before)
	return s.table.write()
}

func (s *session) keep() error {
	err := s.measure("", func(name string, runs []result) {
		s.table.shrink(name, runs)
		s.table.enter(name, runs, "improved")
	})
	if err != nil {
		return err
	}
	return s.table.write()
}

func (s *session) record(releases []string) error {
	before := maps.Clone(s.table.best)
	for i, release := range releases {
		err := s.measure(release, func(name string, runs []result) {
			s.table.enter(name, runs, release)
			if i < len(releases)-1 {
				return
			}
			if _, known := before[key{name, "stuck"}]; known {
				s.table.shrink(name, runs)
			} else {
				s.table.list(name, runs, release)
			}
		})
		if err != nil {
			return err
		}
	}
	return s.table.write()
}

func (s *session) accept(decision string, names []string) error {
	if !isDecision(decision) {
		return fmt.Errorf("%q names no record in docs/internals/adr; want the form adr-0034", decision)
	}
	chosen := slices.DeleteFunc(slices.Clone(figures), func(f figure) bool { return !slices.Contains(names, f.name) })
	if len(chosen) != len(names) {
		return fmt.Errorf("not all of %v are figures", names)
	}
	err := s.measure("", func(name string, runs []result) {
		for _, f := range chosen {
			s.table.accept(name, f, runs, decision)
		}
	})
	if err != nil {
		return err
	}
	return s.table.write()
}

func (s *session) show(name string, commits []string) error {
	if _, err := cell.Parse(name); err != nil {
		return err
	}
	s.cells = []string{name}
	titles, columns := []string{"median (high)", "best", "listed"}, []entries{s.table.best, s.table.worse}
	var today []result
	for _, commit := range append(commits, "") {
		column := entries{}
		err := s.measure(commit, func(_ string, runs []result) {
			today = runs
			for _, f := range figures {
				if values := f.values(runs); len(values) > 0 {
					column[key{name, f.name}] = summarize(values, commit)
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
