package swarm

import (
	"os"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// Small messages fill a shared link, and lose little. Values of 4 kB need streams, which get nothing until the flood is slowed down.
func TestLargeValuesPassAFloodOfSmallMessages(t *testing.T) {
	testsize.Large(t)
	text, err := os.ReadFile("../../../sim/testdata/regressions/late-batches-pass-for-a-stall.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, seed := range []Seed{0x31, 0x3f, 0x52, 0x5e, 0x62} {
		s, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		s.Seed = seed
		result, err := Run(s, Options{})
		if err != nil {
			t.Fatal(err)
		}
		if result.Violation != nil {
			t.Error(result.Violation)
		}
	}
}
