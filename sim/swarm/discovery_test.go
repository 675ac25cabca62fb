package swarm

import (
	"os"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/oracle"
)

func TestANewAgentWaitsForAChangeThatHasSpreadInPart(t *testing.T) {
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
	if count := result.tally.Exceptions[oracle.SpreadInPart]; result.Violation != nil || count != 0 {
		t.Errorf("the exception was needed %d times; violation: %v", count, result.Violation)
	}
}
