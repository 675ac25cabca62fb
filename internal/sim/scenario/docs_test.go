package scenario

import (
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestPackageCommentNamesEveryWord(t *testing.T) {
	comment, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	named := strings.FieldsFunc(string(comment), func(r rune) bool { return r != '-' && !unicode.IsLetter(r) })
	for _, word := range slices.Concat(wordNames(), settingNames(), slices.Sorted(maps.Keys(figures)), slices.Sorted(maps.Keys(byWord)), slices.Sorted(maps.Keys(believable)), timings) {
		if !slices.Contains(named, word) {
			t.Errorf("doc.go does not name %q", word)
		}
	}
}

func TestExampleOfTheManualMeetsItsExpectations(t *testing.T) {
	testsize.Slow(t)
	page, err := os.ReadFile("../../../docs/reference/simulator.md")
	if err != nil {
		t.Fatal(err)
	}
	_, example, found := strings.Cut(string(page), "```\nnodes 30\n")
	if !found {
		t.Fatal("docs/reference/simulator.md has no example of a scenario")
	}
	example, _, _ = strings.Cut(example, "```")
	// The example must pass with many random seeds, not just with a lucky one.
	opts := options(t, "nodes 30\n"+example)
	seeds := testsize.Pick(1, 4, 40)
	results, err := RunSeeds(t.Context(), opts, seeds, runtime.GOMAXPROCS(0), nil)
	if err != nil || len(results) != seeds {
		t.Fatalf("%d of %d seeds: %v", len(results), seeds, err)
	}
	for _, res := range results {
		if len(res.Expectations) != strings.Count(example, " expect ") || !res.Converged {
			t.Errorf("seed %d: %d expectations were decided, converged %v", res.Seed, len(res.Expectations), res.Converged)
		}
	}
}
