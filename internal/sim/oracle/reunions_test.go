package oracle

import (
	"slices"
	"testing"
	"time"
)

func TestDataMustFlowBetweenTheNodesThatFaultsSpare(t *testing.T) {
	for name, c := range map[string]struct {
		fault  func(*stage)
		judged bool
	}{
		"light noise":         {func(s *stage) { s.Noisy(time.Hour) }, true},
		"trouble at another":  {func(s *stage) { s.Disturbed(time.Hour, 0) }, true},
		"trouble at the node": {func(s *stage) { s.Disturbed(time.Hour, 3) }, false},
		"trouble everywhere":  {func(s *stage) { s.Disturbed(time.Hour) }, false},
	} {
		s := newStage()
		c.fault(s)
		s.write("a", "1", 0, 2)
		for range 6 { // so often that no bound passes between two changes
			s.pass(notice / 3)
			s.Relinked()
		}
		if slices.Contains(s.found, Flows) != c.judged || (s.Tally.Timed > 0) != (name != "trouble everywhere") || s.Tally.AllTimed > 0 {
			t.Errorf("%s: found %v, with a bound for %v of %v", name, s.found, s.Tally.Timed, s.Tally.Faulty)
		}
	}
}

func TestAllBoundsBeginAgainAfterSeveralFaults(t *testing.T) {
	s := newStage()
	s.isolate(Usable)
	s.pass(time.Second)
	s.isolate(Severed)
	s.stale[0], s.stale[2] = true, true
	s.pass(notice)
	if len(s.found) > 0 {
		t.Errorf("found %v within the bound", s.found)
	}
	s.pass(notice)
	if !slices.Contains(s.found, StaysCurrent) || s.Tally.AllTimed == 0 {
		t.Errorf("found %v, with all bounds for %v", s.found, s.Tally.AllTimed)
	}
}

func TestAPartitionDoesNotRestartTheBoundWithinASide(t *testing.T) {
	s := newStage()
	s.Noisy(time.Hour)
	s.write("a", "1", 1, 2)
	s.pass(notice / 2)
	s.isolate(Severed)
	s.pass(notice/2 + 2*pairsEvery)
	shares := s.Tally.Shares()
	if !slices.Contains(s.found, Flows) || shares.Nodes >= shares.Some {
		t.Errorf("found %v, with the shares %+v", s.found, shares)
	}
}
