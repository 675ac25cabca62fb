package observer

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/view"
)

func TestATallyIsOneOutcome(t *testing.T) {
	for _, tt := range []struct {
		ok, slow, failing int
		want              view.Outcome
		context           string
	}{
		{1, 0, 0, view.OK, ""},
		{0, 1, 0, view.Slow, "late"},
		{0, 0, 1, view.Failing, "lost"},
		{5, 0, 5, view.Failing, "lost"},
		{6, 0, 5, view.OK, ""},
		{5, 3, 3, view.Slow, "lost"},
	} {
		var tally Tally
		for range tt.ok {
			tally.Add(view.OK, "fine")
		}
		for range tt.slow {
			tally.Add(view.Slow, "late")
		}
		for range tt.failing {
			tally.Add(view.Failing, "lost")
		}
		tally.Add(0, "none")
		tally.Add(view.Failing+1, "none")
		if got, context := tally.Outcome(); got != tt.want || context != tt.context {
			t.Errorf("%d ok, %d slow, %d failing: %v in %q, want %v in %q", tt.ok, tt.slow, tt.failing, got, context, tt.want, tt.context)
		}
	}
}
