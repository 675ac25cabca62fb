package sorted

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// The model remembers every key that was ever set.
func TestAPrefixWithItemsKnowsExactlyItsOwnDeletions(t *testing.T) {
	testsize.Medium(t)
	prefixes := []string{"", "1", "10", "12", "121", "2", "2002", "3"}
	own := func(_ *item, edition uint64) uint64 { return edition }
	for seed := range uint64(14) {
		r := rand.New(rand.NewPCG(seed, 3))
		var m Map[*item]
		var before View[*item]
		newest, lost, was := map[string]uint64{}, map[string]uint64{}, map[string]uint64{}
		for step := range 3000 {
			key := strconv.FormatInt(r.Int64N(2<<seed), 3)
			_, edition := m.Find(key)
			changed := newest
			if r.IntN(3000) < step { // the map grows, and then shrinks
				Edit(&m).Delete(key)
				changed = lost
			} else {
				Edit(&m).Set(&item{key, step})
				edition = m.Edition()
			}
			v := m.Snapshot()
			for _, prefix := range prefixes {
				if strings.HasPrefix(key, prefix) {
					changed[prefix] = max(changed[prefix], edition)
				}
				want := v.Lost()
				for range v.Below(prefix) {
					want = newest[prefix]
					break
				}
				if got := v.NewestBy(prefix, own); got != want || got < was[prefix] {
					t.Fatalf("seed %d, step %d: newest below %q is %d after %d, want %d", seed, step, prefix, got, was[prefix], want)
				}
				if seen := v.Edition() - min(v.Edition(), r.Uint64N(50)); lost[prefix] > seen && !v.Missed(seen, prefix) {
					t.Fatalf("seed %d, step %d: a deletion below %q is missed", seed, step, prefix)
				}
				if before.NewestBy(prefix, own) != was[prefix] {
					t.Fatalf("seed %d, step %d: an earlier view has changed", seed, step)
				}
				was[prefix] = want
			}
			before = v
		}
		for i := range before.From("") {
			Edit(&m).Delete(i.key)
		}
		if marks := m.view.marks; marks != nil && lastKey(marks) != "" {
			t.Errorf("seed %d: an empty map has a mark for %q", seed, lastKey(marks))
		}
	}
}
