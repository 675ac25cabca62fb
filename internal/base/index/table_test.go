package index

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A table has what a map has, in the order of the IDs.
func TestATableHasWhatAMapHas(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var table Table[int]
		all := make(map[byte]int)
		for step := range rapid.IntRange(0, 200).Draw(t, "steps") {
			key := rapid.ByteRange(0, 30).Draw(t, "key")
			id := [16]byte{7: key, 15: 9}
			if _, known := all[key]; known && step%3 == 0 {
				table.Remove(id)
				delete(all, key)
			} else {
				*table.Add(id) += step
				all[key] += step
			}
			value, known := all[key]
			if got := table.Find(id); (got != nil) != known || known && *got != value {
				t.Fatalf("%d has the value %v, want %d, known %v", key, got, value, known)
			}
		}
		var want []int
		for _, key := range slices.Sorted(maps.Keys(all)) {
			want = append(want, all[key])
		}
		if got := slices.Collect(table.Values()); !slices.Equal(got, want) || table.Len() != len(want) {
			t.Fatalf("values %v, want %v", got, want)
		}
		if table.Clear(); table.Len() != 0 || table.Find([16]byte{}) != nil {
			t.Fatal("the table has values after Clear")
		}
	})
}
