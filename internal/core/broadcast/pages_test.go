package broadcast

import (
	"math/rand/v2"
	"testing"
)

func TestPagesFindWhatIsKeptAndLeaveNoEmptyPage(t *testing.T) {
	var all []*broadcast
	for seq := range uint64(3 * pageLen) {
		all = append(all, &broadcast{seq: seq}, &broadcast{seq: 1<<40 + seq*seq})
	}
	var ps pages
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 6 {
		for _, i := range random.Perm(len(all)) {
			all[i].kept = !all[i].kept
			if all[i].kept {
				ps = ps.with(all[i])
			} else {
				ps = ps.without(all[i])
			}
			for _, b := range all {
				if found := ps.find(b.seq); (found != nil) != b.kept || (b.kept && found != b) {
					t.Fatalf("round %d: broadcast %d, kept %v: found %+v", round, b.seq, b.kept, found)
				}
			}
		}
	}
	if ps != nil {
		t.Errorf("%d pages are left", len(ps))
	}
}
