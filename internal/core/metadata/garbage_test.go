package metadata

import (
	"fmt"
	"testing"
)

func TestAFirstStateAllocatesLittleBesideItsEntries(t *testing.T) {
	const entries = 60
	owner, r := newRig(t, 1), newRig(t, 2)
	for i := range entries {
		owner.put(fmt.Sprint("key-", i), "value")
	}
	state := owner.stateAbove(owner, 0, 0)
	got := testing.AllocsPerRun(10, func() {
		r.Drop(owner.id)
		r.out.Reset()
		r.wantOutcome(r.OnState(&owner.public, state), Applied)
	})
	if most := 2*entries + 12; int(got) > most { // each entry is copied, and its event has the key
		t.Errorf("%v allocations, want at most %d", got, most)
	}
}
