package drop

import "testing"

func TestEveryReasonHasALabelOfItsOwn(t *testing.T) {
	seen := map[string]bool{"": true}
	for r := range end {
		if seen[r.String()] {
			t.Fatalf("reason %d has the label %q", r, r)
		}
		seen[r.String()] = true
	}
}
