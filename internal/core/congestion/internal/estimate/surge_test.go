package estimate

import "testing"

func TestADelayIsASurgeOnlyOnce(t *testing.T) {
	s := NewSurge(period)
	check(t, "less than a period", s.OnLate(at(0), 999*ms, true), false)
	check(t, "the response to a copy", s.OnLate(at(0), 3*period, false), false)
	check(t, "a period", s.OnLate(at(0), period, true), true)
	check(t, "a little more", s.OnLate(at(0), 1999*ms, true), false)
	check(t, "another period", s.OnLate(at(0), 2*period, true), true)
	s.OnPrompt()
	check(t, "after a prompt response", s.OnLate(at(0), period, true), true)
}

func TestASenderNeedsALargerSurgeAsEvidence(t *testing.T) {
	s := NewSurge(period)
	s.OnLate(at(0), period, true)
	check(t, "an idle node", s.ShowsOverload(at(0)), true)
	s.OnSent(at(0))
	check(t, "a sender", s.ShowsOverload(at(0)), false)
	s.OnLate(at(0), 2*period, true)
	check(t, "a sender behind two periods", s.ShowsOverload(at(0)), true)
}
