package clustercmd

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/sim/scenario"
)

func TestDocumentationNamesEveryFigure(t *testing.T) {
	comment, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	named := strings.Fields(strings.ReplaceAll(string(comment), ",", " "))
	both := []*scenario.Result{{Events: &scenario.Broadcast{}, Writes: &scenario.Spread{}}}
	for _, q := range applicable(both) {
		if strings.HasPrefix(q.field, writePrefix) {
			continue // described once, for the messages
		}
		if q.label == "" || !slices.Contains(named, q.field) {
			t.Errorf("%s needs a label in the report, and a description in doc.go", q.field)
		}
	}
}
