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
	for _, p := range releases {
		all.enter(example, runsOf(p))
	}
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

func TestTheLastReleaseSetsTheBound(t *testing.T) {
	for _, earlier := range []float64{100, 900} {
		all := recorded(steady(earlier), steady(400))
		if fails(all, steady(400)) || !fails(all, steady(444)) {
			t.Errorf("after releases with %v and 400, the bound is %v", earlier, all.bounds[traffic])
		}
	}
}

func TestRunsWithWrongResultsSetNoRecord(t *testing.T) {
	storm := func(string, int) (result, error) { return result{"stuck": 0, "kB": 1, "deaths": 3}, nil }
	if got, found := recorded(storm).bounds[traffic]; found {
		t.Errorf("the record is %v, want none", got)
	}
}

func accepting(value float64, reason string) func(*table) {
	return func(all *table) { all.accept(example, figure{name: "kB"}, runsOf(steady(value)), reason) }
}

func TestReasonsStandBesideTheirRows(t *testing.T) {
	all := recorded(steady(100))
	all.release = "1234567"
	accepting(200, "probe #2 is sooner")(all)
	files := map[string][]byte{figuresFile: all.format(), cellsFile: []byte("edition 2 # counts acks\n" + example + " long # too slow")}
	got, err := readTable(func(file string) ([]byte, error) { return files[file], nil })
	if err != nil {
		t.Fatal(err)
	}
	if got.release != all.release || got.bounds[traffic] != (entry{200, 200, "probe #2 is sooner"}) {
		t.Errorf("release %q has the figures %v", got.release, got.bounds)
	}
	want := map[string]string{editionRow: "counts acks", example: "too slow"}
	if got.edition != "2" || !got.long[example] || !maps.Equal(got.reasons, want) {
		t.Errorf("the table is %+v", got)
	}
}

func TestOnlyANewReasonLoosensTheTable(t *testing.T) {
	start := func() *table {
		all := recorded(steady(100))
		accepting(400, "old")(all)
		return all
	}
	for name, tt := range map[string]struct {
		edit    func(*table)
		refused bool
	}{
		"lowered":           {func(all *table) { all.enter(example, runsOf(steady(100))) }, false},
		"new reason":        {accepting(900, "new"), false},
		"old reason":        {accepting(900, "old"), true},
		"no reason":         {accepting(900, ""), true},
		"deleted figure":    {func(all *table) { delete(all.bounds, traffic) }, true},
		"deleted cell":      {func(all *table) { all.cells = nil }, true},
		"edition":           {func(all *table) { all.edition = "2" }, true},
		"explained edition": {func(all *table) { all.edition, all.reasons[editionRow] = "2", "new" }, false},
		"long":              {func(all *table) { all.long[example] = true }, true},
		"explained long":    {func(all *table) { all.long[example], all.reasons[example] = true, "new" }, false},
	} {
		all := start()
		tt.edit(all)
		if found := all.loosened(start()); (len(found) > 0) != tt.refused {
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

func TestACommittedRiseFailsUntilItIsRevertedOrExplained(t *testing.T) {
	tight, loose, explained := recorded(steady(100)), recorded(steady(900)), recorded(steady(100))
	accepting(900, "new")(explained)
	for today, refused := range map[revision]bool{{"kept", loose}: true, {"reverted", tight}: false, {"explained", explained}: false} {
		if err := checkRevisions([]revision{today, {"rise", loose}, {"release", tight}}); (err != nil) != refused {
			t.Errorf("%s: %v", today.name, err)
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
