package swarm

import (
	"os"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/oracle"
)

func TestAChangeThatHasSpreadInPartCountsAsAnException(t *testing.T) {
	text, err := os.ReadFile("../testdata/regressions/start-beside-half-a-change.json")
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	result, err := Run(s, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if count := result.tally.Exceptions[oracle.SpreadInPart]; result.Violation != nil || count != 1 {
		t.Errorf("counted %d times, want once; violation: %v", count, result.Violation)
	}
}
