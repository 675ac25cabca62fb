package scenario

import (
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// docs/reference/simulator.md names every word of the scenario language, and its example meets its own
// expectations.
func TestDocumentationIsComplete(t *testing.T) {
	testsize.Slow(t)
	data, err := os.ReadFile("../../docs/reference/simulator.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(data)
	_, page, found := strings.Cut(page, "## `hearsay sim cluster`")
	if !found {
		t.Fatal("docs/reference/simulator.md has no section on sim cluster")
	}
	for _, word := range slices.Concat(wordNames(), settingNames(), slices.Sorted(maps.Keys(figures)), slices.Sorted(maps.Keys(byWord)), slices.Sorted(maps.Keys(believable)), Names(), timings) {
		if !strings.Contains(page, "`"+word) {
			t.Errorf("docs/reference/simulator.md does not name %q", word)
		}
	}
	_, example, found := strings.Cut(page, "```\nnodes 30\n")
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
