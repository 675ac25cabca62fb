package main

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
)

func committed(t *testing.T) *table {
	t.Helper()
	all, err := readTable(func(file string) ([]byte, error) { return os.ReadFile(path.Base(file)) })
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestCellsCoverEachPairOfValues(t *testing.T) {
	dimensions := [][]string{cell.Networks, {"2", "3", "5", "12", "40", "120"}, cell.Loads, cell.Profiles, cell.Contacts, cell.Orders}
	for _, feature := range cell.Features {
		dimensions = append(dimensions, []string{fmt.Sprint(feature, true), fmt.Sprint(feature, false)})
	}
	var rows [][]string
	for _, name := range committed(t).cells {
		c, _ := cell.Parse(name) // readTable has checked it
		if c.Operation != "" {
			continue
		}
		row := []string{c.Network, fmt.Sprint(c.Nodes), c.Load, c.Profile, c.Contact, c.Order}
		for _, feature := range cell.Features {
			row = append(row, fmt.Sprint(feature, c.Has(feature)))
		}
		rows = append(rows, row)
	}
	for i := range dimensions {
		for k := range i {
			for _, a := range dimensions[i] {
				for _, b := range dimensions[k] {
					if !slices.ContainsFunc(rows, func(row []string) bool { return row[i] == a && row[k] == b }) {
						t.Errorf("no cell has both %s and %s", a, b)
					}
				}
			}
		}
	}
}

func TestDrawnCellsParseAndWrongNamesDoNot(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for range 200 {
		if _, err := cell.Parse(cell.Draw(r)); err != nil {
			t.Fatal(err)
		}
	}
	for right, wrong := range map[string]string{"/5/": "/1/", "busy": "busy:7", "/bare": "", "bare": "disk+", "link": "link:0"} {
		if c, err := cell.Parse(strings.Replace(example, right, wrong, 1)); err == nil {
			t.Errorf("%q gives %+v", wrong, c)
		}
	}
}

const example = "link/5/busy/lan/seed/together/bare"

var traffic = key{example, "kB"}

func drawing(value func() float64) player {
	return func(string, int) (result, error) { return result{"stuck": 0, "kB": value()}, nil }
}

func steady(value float64) player { return drawing(func() float64 { return value }) }

func runsOf(p player) []result {
	runs, _ := p.playAll(example) // the players of these tests never fail
	return runs
}

func recorded(releases ...player) *table {
	all := newTable()
	all.cells = []string{example}
	var runs []result
	for _, p := range releases {
		runs = runsOf(p)
		all.enter(example, runs, "release")
	}
	all.list(example, runs, "release")
	return all
}

func fails(all *table, p player) bool {
	worse, err := all.judge(p, example)
	return worse.report != "" || err != nil
}

func TestOtherRandomNumbersPassAndHigherCostsFail(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	narrow := func() float64 { return 100 + 2*r.NormFloat64() }
	for name, value := range map[string]func() float64{
		"narrow":    narrow,
		"long tail": func() float64 { return 100 * math.Exp(r.NormFloat64()) },
		"two modes": func() float64 { return narrow() + 1000*float64(r.IntN(3)/2) },
	} {
		for range 200 {
			if p := drawing(value); fails(recorded(p, p), p) {
				t.Errorf("%s: the same costs fail", name)
			}
		}
	}
	for range 50 {
		if !fails(recorded(drawing(narrow)), drawing(func() float64 { return 1.2 * narrow() })) {
			t.Error("a fifth more passes")
		}
	}
}

func TestAListedFigureCanOnlyImprove(t *testing.T) {
	all := recorded(steady(100), steady(400))
	for _, step := range []struct{ today, allowed float64 }{{400, 400}, {900, 400}, {200, 200}, {105, 100}, {900, 100}} {
		all.shrink(example, runsOf(steady(step.today)))
		_, onList := all.worse[traffic]
		if fails(all, steady(step.allowed)) || !fails(all, steady(1.11*step.allowed)) || onList != (step.allowed > 100) {
			t.Errorf("after %v the list is %v, want a bound of %v", step.today, all.worse, step.allowed)
		}
	}
}

func TestRunsWithWrongResultsSetNoRecord(t *testing.T) {
	storm := func(string, int) (result, error) { return result{"stuck": 0, "kB": 1, "deaths": 3}, nil }
	if got := recorded(storm, steady(100)).best[traffic].median; got != 100 {
		t.Errorf("the record is %v, want 100", got)
	}
	all := recorded(storm)
	all.shrink(example, runsOf(steady(50)))
	if got := all.best[traffic].median; got != 50 {
		t.Errorf("the first right value is %v, want 50", got)
	}
}

func TestOnlyADecisionLoosensTheTable(t *testing.T) {
	before := recorded(steady(100), steady(400))
	for name, tt := range map[string]struct {
		edit    func(*table)
		refused bool
	}{
		"shrunk":       {func(all *table) { clear(all.worse) }, false},
		"decided":      {func(all *table) { all.accept(example, figure{name: "kB"}, runsOf(steady(900)), "adr") }, false},
		"raised list":  {func(all *table) { all.worse[traffic] = entry{500, 500, "release"} }, true},
		"longer list":  {func(all *table) { all.worse[key{example, "stuck"}] = entry{1, 1, "release"} }, true},
		"raised best":  {func(all *table) { maps.Copy(all.best, all.worse) }, true},
		"deleted best": {func(all *table) { delete(all.best, traffic) }, true},
		"deleted cell": {func(all *table) { all.cells = nil }, true},
	} {
		all := recorded(steady(100), steady(400))
		tt.edit(all)
		if found := all.loosened(before, func(source string) bool { return source == "adr" }); (len(found) > 0) != tt.refused {
			t.Errorf("%s: loosened %v", name, found)
		}
	}
}

func TestEachSettingAndOperationHasACell(t *testing.T) {
	cells := committed(t).cells
	for _, word := range slices.Concat(cell.Settings, cell.Operations) {
		if !slices.ContainsFunc(cells, func(name string) bool {
			c, _ := cell.Parse(name) // readTable has checked it
			return c.Has(word) || c.Operation == word
		}) {
			t.Errorf("no cell has %s", word)
		}
	}
}

func TestWrongResultsInAFewSeedsFailAlsoInADrawnCell(t *testing.T) {
	for _, fault := range slices.Concat(startFaults, workFaults) {
		wrongIn := func(seeds ...int) player {
			return func(_ string, seed int) (result, error) {
				r := result{"stuck": 0, fault: 0}
				if slices.Contains(seeds, seed) {
					r[fault] = 1
				}
				return r, nil
			}
		}
		all := recorded(wrongIn(9))
		if fails(all, wrongIn(1)) {
			t.Errorf("%s: as few wrong runs as in the release fail", fault)
		}
		worse, err := all.judge(wrongIn(3, 10, 14, 15), example)
		if err != nil || worse.report == "" || tolerate([]finding{worse}, 40) == nil {
			t.Errorf("%s: four wrong runs pass: %+v, %v", fault, worse, err)
		}
	}
	if err := tolerate([]finding{{report: "kB"}}, drawnPerWorse); err != nil {
		t.Error(err)
	}
}

func TestTheCommitThatLoosensMustChangeTheDecision(t *testing.T) {
	const cited, other = decisionsDir + "0034-costs.md", decisionsDir + "0001-other.md"
	for name, edit := range map[string]func(*table){
		"limit":   func(all *table) { all.best[traffic] = entry{900, 900, "adr-0034"} },
		"edition": func(all *table) { all.edition = "2" },
		"long":    func(all *table) { all.long[example] = true },
	} {
		tight, loose := recorded(steady(100)), recorded(steady(100))
		edit(loose)
		for _, tt := range []struct {
			history []revision
			refused bool
		}{
			{[]revision{{"with its record", loose, cited}}, false},
			{[]revision{{"with another record", loose, other}}, true},
			{[]revision{{"with a later record", loose, cited}, {"", loose, ""}}, true},
			{[]revision{{"taken back", tight, cited}, {"", loose, ""}}, false},
		} {
			if err := checkRevisions(append(tt.history, revision{"", tight, cited})); (err != nil) != tt.refused {
				t.Errorf("%s %s: %v", name, tt.history[0].name, err)
			}
		}
	}
}

func TestADrawnCellMayMoveAOneTimeCostButNotAddOne(t *testing.T) {
	checking := func(start, load float64) player {
		return player(func(string, int) (result, error) {
			return result{"stuck": 0, "start-signatures": start, "signatures": load}, nil
		}).withStart()
	}
	all := recorded(checking(14, 2))
	if fails(all, checking(6, 10)) {
		t.Error("checks that have moved from the start to the load fail")
	}
	if !fails(all, checking(14, 10)) {
		t.Error("additional checks pass")
	}
}

func TestADrawnCellMayRefuseOnlyWhereTheReleaseWasLate(t *testing.T) {
	refusing := func(calls, median float64) player {
		return func(string, int) (result, error) { return result{"stuck": 0, "refused": calls, "p50-ms": median}, nil }
	}
	for median, want := range map[float64]bool{1500: true, 18000: false} {
		all := recorded(refusing(0, median))
		all.dropUnearned(example)
		if got := fails(all, refusing(300, 100)); got != want {
			t.Errorf("beside a median of %g ms, refusals fail: %t", median, got)
		}
	}
}

func TestABacklogOfTheReleaseExcusesOnlyTraffic(t *testing.T) {
	for median, isLate := range map[float64]bool{1500: false, 18000: true} {
		all := recorded(func(string, int) (result, error) { return result{"stuck": 0, "p50-ms": median}, nil })
		for _, f := range figures {
			want := isLate && (f.name == "datagrams" || f.name == "kB")
			if got := all.savedByBacklog(key{example, f.name}); got != want {
				t.Errorf("beside a median of %g ms, %s may rise: %t", median, f.name, got)
			}
		}
	}
}
