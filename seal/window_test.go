package seal

import (
	"testing"

	"pgregory.net/rapid"
)

// The edges of RFC 6479: each row is fed to a fresh window in order.
func TestWindowEdges(t *testing.T) {
	const top = 100_000
	type step struct {
		counter uint64
		fresh   bool
	}
	tests := []struct {
		why   string
		steps []step
	}{
		{"counters begin at one", []step{{0, false}, {1, true}, {1, false}}},
		{"within the first word", []step{{63, true}, {62, true}, {63, false}, {1, true}, {0, false}}},
		{"across a word", []step{{64, true}, {63, true}, {65, true}, {64, false}, {63, false}}},
		{"the oldest still told apart", []step{{top, true}, {top - windowSpan + 1, true}, {top - windowSpan + 1, false}, {top - windowSpan, false}}},
		{"a full turn clears all", []step{{1, true}, {windowWords*wordBits + 1, true}, {1, false}, {windowWords * wordBits, true}}},
		{"a leap over many turns", []step{{5, true}, {1<<48 - 1, true}, {5, false}, {1<<48 - 2, true}, {1<<48 - 1, false}}},
		{"the word that comes round is clean", []step{{3, true}, {3 + windowWords*wordBits, true}, {4 + windowWords*wordBits, true}}},
		{"exactly one span ahead", []step{{1, true}, {1 + windowSpan, true}, {1, false}, {2, true}}},
	}
	for _, tt := range tests {
		var w window
		for i, s := range tt.steps {
			if got := w.admit(s.counter); got != s.fresh {
				t.Errorf("%s: step %d, counter %d: %t, want %t", tt.why, i, s.counter, got, s.fresh)
			}
		}
	}
}

// In a large cluster a node hears every hundredth packet of a peer: the window stays small,
// and takes late packets all the same.
func TestSparseCountersNeedNoBitmap(t *testing.T) {
	var w window
	for c := uint64(100); c < 100_000; c += 100 {
		late := c > windowLeast && !w.admit(c-windowLeast+1)
		if !w.admit(c) || late || w.bits != nil {
			t.Fatalf("counter %d: late packet refused: %t, bitmap: %t", c, late, w.bits != nil)
		}
	}
}

func TestWindowIsSmallAgainAfterABurst(t *testing.T) {
	var w window
	for c := range uint64(3 * windowBits) {
		w.admit(c + 1)
	}
	if w.bits == nil {
		t.Fatal("the window has no bitmap after a run of counters")
	}
	for c := uint64(3 * windowBits); c < 6*windowBits; c += 300 {
		w.admit(c)
	}
	if w.bits != nil {
		t.Error("the bitmap is kept for a few counters")
	}
}

// The window against a set that remembers everything. It may refuse what is windowLeast or
// more behind the newest.
func TestWindowAgreesWithASet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var w window
		seen, top := map[uint64]bool{}, uint64(0)
		step := rapid.OneOf(
			rapid.Int64Range(-3, 3),
			rapid.Int64Range(-windowLeast, 200),
			rapid.Int64Range(-windowSpan-wordBits, windowSpan+wordBits),
			rapid.Int64Range(-1<<20, 1<<20),
		)
		for range 200 {
			counter := uint64(max(0, int64(top)+step.Draw(t, "step")))
			most := counter > 0 && counter+windowSpan > top && !seen[counter]
			least := most && counter+windowLeast > top
			got := w.admit(counter)
			if got && !most || !got && least {
				t.Fatalf("counter %d, newest %d: %t", counter, top, got)
			}
			if got {
				seen[counter] = true
				top = max(top, counter)
			}
		}
	})
}
