package estimate

import (
	"testing"
	"time"
)

func TestAWaitIsAStallOnlyIfNothingElseExplainsIt(t *testing.T) {
	_, p := measuredPath()
	st, s := NewStalls(period), from(1, 90*ms)
	check(t, "alone", st.IsStall(at(0), p, s, 0), true)
	check(t, "on a new path", st.IsStall(at(0), new(Path), s, 0), false)
	check(t, "behind the link's queue", st.IsStall(at(0), p, s, 50*ms), false)
	st.OnReference(at(0), from(2, 45*ms))
	check(t, "together with another peer", st.IsStall(at(0), p, s, 0), false)
}

func TestStallsAddUpUntilThePeerIsPromptAgain(t *testing.T) {
	st, p := NewStalls(period), new(Path)
	st.Add(at(0), p, from(1, time.Minute), true)
	check(t, "one long stall is repeated", st.Of(at(0), p).Repeated(), false)
	st.Add(at(300), p, from(1, 200*ms), true)
	check(t, "two stalls are repeated", st.Of(at(300), p).Repeated(), true)
	for range promptResponses {
		check(t, "forgotten too early", st.Of(at(3000), p) == nil, false)
		st.Add(at(3000), p, from(1, ms), false)
	}
	check(t, "record after prompt responses", st.Of(at(3000), p), nil)
}
