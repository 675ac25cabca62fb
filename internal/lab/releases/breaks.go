package releases

import (
	_ "embed"
	"slices"
	"strings"
	"testing"
)

//go:embed breaks.txt
var breaksText string

// A deliberate break is a row of breaks.txt.
type deliberate struct {
	step        string // the beginning of its row in the changelog
	guard, what string
}

func deliberateBreaks() (all []deliberate) {
	step := ""
	for line := range strings.Lines(breaksText) {
		switch first, rest, _ := strings.Cut(strings.TrimSpace(line), " "); first {
		case "", "#":
			step = ""
		case "step":
			step = rest
		default:
			all = append(all, deliberate{step, first, rest})
		}
	}
	return all
}

// CheckBreaks fails a test unless breaks.txt lists exactly the breaks that a guard has found.
func CheckBreaks(t *testing.T, guard string, found []string) {
	t.Helper()
	unlisted, stale := compareBreaks(deliberateBreaks(), guard, found)
	for _, what := range unlisted {
		t.Errorf("this worked in the last release. Mend it, or add this line to internal/lab/releases/breaks.txt:\n%s %s", guard, what)
	}
	for _, what := range stale {
		t.Errorf("this line of internal/lab/releases/breaks.txt is no break:\n%s %s", guard, what)
	}
}

// compareBreaks returns the breaks that have no row, and the rows of the guard that have no break. A row excuses one break.
func compareBreaks(listed []deliberate, guard string, found []string) (unlisted, stale []string) {
	unlisted = slices.Clone(found)
	for _, b := range listed {
		if b.guard != guard {
			continue
		}
		if i := slices.Index(unlisted, b.what); i >= 0 {
			unlisted = slices.Delete(unlisted, i, i+1)
		} else {
			stale = append(stale, b.what)
		}
	}
	return unlisted, stale
}
