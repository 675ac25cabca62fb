package facts

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// The log is a sorted map from numbers to records, whatever the order in which these come
// and go.
func TestLogKeepsItsOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var l log
		want := make(map[uint64]*Entry)
		for range rapid.IntRange(1, 12).Draw(t, "steps") {
			first := rapid.Uint64Range(1, 4*pieceMax).Draw(t, "first")
			count := rapid.Uint64Range(1, 3*pieceMax).Draw(t, "count")
			stride := rapid.SampledFrom([]uint64{1, 2, 617_363}).Draw(t, "stride")
			if rapid.Bool().Draw(t, "drop") {
				gone := func(e *Entry) bool { return e.seq >= first && e.seq < first+count && e.seq%3 > 0 }
				l.drop(gone)
				maps.DeleteFunc(want, func(_ uint64, e *Entry) bool { return gone(e) })
				continue
			}
			for i := range count {
				e := &Entry{seq: 1 + (first+i*stride)%(8*pieceMax)}
				if old := l.put(e); old != want[e.seq] {
					t.Fatalf("%d was %v, not %v", e.seq, old, want[e.seq])
				}
				want[e.seq] = e
			}
		}
		sorted := slices.Sorted(maps.Keys(want))
		var got []uint64
		for e := range l.from(0) {
			if l.get(e.seq) != e || want[e.seq] != e {
				t.Fatalf("%d is not what was put there last", e.seq)
			}
			got = append(got, e.seq)
		}
		if !slices.Equal(got, sorted) {
			t.Fatalf("%d records, want %d", len(got), len(sorted))
		}
		for i, p := range l {
			if len(p) == 0 || len(p) > pieceMax || i > 0 && len(l[i-1])+len(p) <= pieceMax/2 {
				t.Fatalf("piece %d of %d has %d records", i, len(l), len(p))
			}
		}
	})
}
