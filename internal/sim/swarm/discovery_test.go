package swarm

import (
	"bytes"
	"os"
	"testing"
)

func TestANewAgentGetsTheServicesOfAHostWhoseChangeIsStuck(t *testing.T) {
	text, err := os.ReadFile("../../../sim/testdata/regressions/start-beside-half-a-change.json")
	if err != nil {
		t.Fatal(err)
	}
	// The path stays broken for longer than a new agent waits.
	text = bytes.Replace(text, []byte(`"15s"`), []byte(`"70s"`), 1)
	text = bytes.Replace(text, []byte(`"3m56s"`), []byte(`"5m"`), 1)
	s, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	result, err := Run(s, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if result.Violation != nil {
		t.Error(result.Violation)
	}
}
