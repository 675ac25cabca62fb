package oracle

import (
	"slices"
	"testing"
	"time"
)

// usualBytes is what the nodes of a stage send in a second. The fixed part of a bound is small beside it.
const usualBytes = 1_000_000

// carry lets time pass, while the nodes send some bytes in each second.
func (s *stage) carry(d time.Duration, bytes int64) {
	for range d / time.Second {
		s.carried += bytes
		s.Carried(s.carried)
		s.pass(time.Second)
	}
}

// overload begins one after a time of usual traffic.
func (s *stage) overload(cause Overload) {
	s.carry(2*usualFor, usualBytes)
	s.Overloaded(cause)
}

func TestTheTimesOfOtherGuaranteesBeginWhenTheLoadFits(t *testing.T) {
	s := newStage()
	s.overload(Overload{Culprit: -1})
	s.stale[0] = true
	s.carry(3*notice, usualBytes)
	s.Fits()
	s.carry(notice-time.Second, usualBytes)
	if len(s.found) > 0 {
		t.Errorf("found %v too soon", s.found)
	}
	s.carry(2*pairsEvery, usualBytes)
	if !slices.Contains(s.found, StaysCurrent) {
		t.Errorf("a member stays stale, and found %v", s.found)
	}
}

func TestAnOverloadExcusesNoFalseDeathAndHidesNoCrash(t *testing.T) {
	for _, rule := range []Rule{StaysAlive, LossesKnown} {
		s := newStage()
		s.overload(Overload{Culprit: -1})
		s.dead[0] = rule == StaysAlive
		if rule == LossesKnown {
			s.Stopped(0, false)
			s.Fits()
		}
		s.carry(notice+2*pairsEvery, usualBytes)
		if !slices.Contains(s.found, rule) {
			t.Errorf("%s: broken, and found %v", Rules[rule].Claim, s.found)
		}
	}
}
