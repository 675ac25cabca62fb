package sorted

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// The map grows to three levels and shrinks again, so its nodes are split and merged.
func TestReplacementsAreWhatSinceAndGetReturn(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var m Map[*item]
	views := []View[*item]{m.Snapshot()}
	for step := range 300 {
		isGrowing := step < 150
		for range 1 << random.IntN(9) {
			key := strconv.Itoa(random.IntN(3000))
			if isRare := random.IntN(10) == 0; isGrowing != isRare {
				Edit(&m).Set(&item{key, step})
			} else {
				Edit(&m).Delete(key)
			}
		}
		now := m.Snapshot()
		for _, earlier := range []View[*item]{views[step], views[random.IntN(len(views))], now} {
			var got, want [][2]*item
			for is := range now.Since(earlier.Edition(), "") {
				was, _ := earlier.Get(is.key)
				want = append(want, [2]*item{was, is})
			}
			for was, is := range now.Replacements(earlier) {
				got = append(got, [2]*item{was, is})
			}
			if !slices.Equal(got, want) {
				t.Fatalf("from edition %d to %d: %d replacements, want %d others", earlier.Edition(), now.Edition(), len(got), len(want))
			}
			for range now.Replacements(earlier) {
				break // it must stop here
			}
		}
		views = append(views, now)
	}
}
