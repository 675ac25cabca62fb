package dedup

import (
	"testing"

	"pgregory.net/rapid"
)

// The bitmap is compared with a set after random marks and steps.
func TestTheBitmapIsASet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &Set{}
		start := rapid.Uint64Range(0, 200).Draw(t, "start")
		s.StartAt(start)
		heard := map[uint64]bool{}
		for range rapid.IntRange(0, 300).Draw(t, "actions") {
			if rapid.IntRange(0, 3).Draw(t, "action") == 0 {
				s.Step()
				heard[s.base] = true
			} else if seq := s.base + 1 + rapid.Uint64Range(0, 300).Draw(t, "ahead"); !s.Has(seq) {
				s.Mark(seq)
				heard[seq] = true
			}
		}
		for seq := start + 1; seq < s.base+400; seq++ {
			if s.Has(seq) != (heard[seq] || seq <= s.base) {
				t.Fatalf("Has(%d) = %v, base %d", seq, s.Has(seq), s.base)
			}
		}
		if s.first > s.base+1 || s.base+1 >= s.first+64 {
			t.Fatalf("the bitmap starts at %d, with base %d", s.first, s.base)
		}
		checkRuns(t, s, heard)
	})
}

// checkRuns walks runs and holes and compares them, number by number.
func checkRuns(t *rapid.T, s *Set, heard map[uint64]bool) {
	limit := s.base + 400
	covered := map[uint64]int{}
	last := s.base
	for run, ok := s.nextHeard(last); ok; run, ok = s.nextHeard(last) {
		if run.After < last || run.To <= run.After {
			t.Fatalf("run %v after %d", run, last)
		}
		for seq := run.After + 1; seq <= run.To; seq++ {
			covered[seq]++
		}
		last = run.To
	}
	last = s.base
	for hole, ok := s.NextHole(last, limit); ok; hole, ok = s.NextHole(last, limit) {
		for seq := hole.After + 1; seq <= hole.To; seq++ {
			covered[seq] += 2
		}
		last = hole.To
	}
	for seq := s.base + 1; seq <= limit; seq++ {
		want := 2
		if heard[seq] {
			want = 1
		}
		if covered[seq] != want {
			t.Fatalf("number %d: %d, want %d", seq, covered[seq], want)
		}
	}
}
