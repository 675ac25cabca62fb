package hearsay

import (
	"errors"
	"testing"

	"github.com/hearsay-gossip/hearsay/core/swim"
)

// Nodes ignore Timing.Without. It switches off detection rules only in the simulator.
func TestNodesKeepAllRulesOfDetection(t *testing.T) {
	cfg := LAN()
	cfg.Timing.Without = swim.RuleQuorum                      //nolint:staticcheck // nodes must ignore it
	if without := cfg.filled().Timing.Without; without != 0 { //nolint:staticcheck // as above
		t.Errorf("rules %b are off", without)
	}
}

// The deprecated MaxEventSize still sets the limit if MaxMessageSize is not set.
func TestDeprecatedSizeOfMessagesStillCounts(t *testing.T) {
	for _, c := range []struct{ now, former, want int }{
		{0, 0, 4 << 20}, {0, 1000, 1000}, {2000, 1000, 2000},
	} {
		if got := (Config{MaxMessageSize: c.now, MaxEventSize: c.former}).filled().MaxMessageSize; got != c.want {
			t.Errorf("MaxMessageSize %d, MaxEventSize %d: limit %d, want %d", c.now, c.former, got, c.want)
		}
	}
}

func TestDefaultsDiffer(t *testing.T) {
	var a, b Config
	if err := errors.Join(a.draw(), b.draw()); err != nil {
		t.Fatal(err)
	}
	if a.Identity.ID() == b.Identity.ID() || a.RandomSeed == b.RandomSeed {
		t.Error("two nodes drew the same identity or random seed")
	}
}
