package oracle

import (
	"slices"
	"testing"
)

// The oracle must find the loss by itself, also if the disks had the write when it was confirmed.
func TestAPowerCutExcusesTheLossOfAWriteOnlyWithAllItsDisks(t *testing.T) {
	for _, disks := range []int{1, 2} {
		s := newStage()
		w := s.write("a", "1", everybody...)
		var saved [size]*Data
		for i := range saved {
			saved[i] = s.Flushed(i)
		}
		s.Confirmed(w, size)
		s.Saved(w, disks)
		saved[1] = nil
		for i, data := range saved {
			s.Stopped(i, false)
			s.Started(i, data)
			s.nodes[i].run.Data = (*Data)(nil).clone() // as if no reader had seen it
			clear(s.facts[i])
		}
		s.End(everybody)
		if slices.Contains(s.found, WriteStays) != (disks == 2) || s.Tally.Leniencies[CopiesGone] != choose(disks == 2, 0, 1) {
			t.Errorf("confirmed on %d disks, of which one is lost: found %v", disks, s.found)
		}
	}
}

func TestAPlainWriteIsLostOnlyWithTheDiskOfItsWriter(t *testing.T) {
	for lost := range size {
		s := newStage()
		w := s.write("a", "1", everybody...)
		var saved [size]*Data
		for i := range saved {
			saved[i] = s.Flushed(i)
		}
		s.Synced(w)
		saved[lost] = nil
		for i, data := range saved {
			s.Stopped(i, false)
			s.Started(i, data)
			s.nodes[i].run.Data = (*Data)(nil).clone() // as if no reader had seen it
			clear(s.facts[i])
		}
		s.End(everybody)
		if slices.Contains(s.found, WriteStays) == (lost == w.by.node) {
			t.Errorf("node %d has written, and node %d has lost its disk: found %v", w.by.node, lost, s.found)
		}
	}
}
