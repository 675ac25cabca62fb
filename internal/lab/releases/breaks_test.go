package releases

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestEachDeliberateBreakHasItsStepInTheChangelog(t *testing.T) {
	changelog, err := os.ReadFile("../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	next := strings.Split(string(changelog), "\n## ")[1]
	for _, b := range deliberateBreaks() {
		if !slices.Contains([]string{"command", "route", "request", "program"}, b.guard) {
			t.Errorf("no guard is called %q", b.guard)
		}
		if b.step == "" || strings.Count(next, "\n| "+b.step) != 1 {
			t.Errorf("%s %s: want one row in the first section of the changelog that begins with %q", b.guard, b.what, b.step)
		}
	}
}

func TestARowExcusesOneBreakOfItsGuard(t *testing.T) {
	listed := []deliberate{{"", "route", "a"}, {"", "route", "b"}, {"", "command", "c"}}
	unlisted, stale := compareBreaks(listed, "route", []string{"a", "a", "c"})
	if !slices.Equal(unlisted, []string{"a", "c"}) || !slices.Equal(stale, []string{"b"}) {
		t.Errorf("unlisted are %q, and stale are %q", unlisted, stale)
	}
}
