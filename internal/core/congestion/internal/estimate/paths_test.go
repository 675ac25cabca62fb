package estimate

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

// measuredPath returns a path with a round trip of 10 ms.
func measuredPath() (*Paths, *Path) {
	ps := NewPaths(period, 200*ms)
	p := ps.Add(member.NodeID{1})
	ps.Guess(p, member.NodeID{}, false)
	ps.OnPrompt(at(0), p, 10*ms, RoundTrip{})
	return &ps, p
}

func TestLateResponsesDoNotChangeTheUsualRoundTrip(t *testing.T) {
	ps, p := measuredPath()
	check(t, "120 ms is late", p.IsLate(120*ms), false)
	check(t, "121 ms is late", p.IsLate(121*ms), true)
	ps.OnLate(at(1000), p, from(1, 800*ms))
	check(t, "usual round trip", p.Usual().Mean, 10*ms)
	check(t, "lag", ps.Lag(at(1000), p), 800*ms)
	ps.OnPrompt(at(2000), p, 10*ms, RoundTrip{})
	check(t, "lag after a prompt response", ps.Lag(at(2000), p), 400*ms)
	check(t, "lag after 30 periods", ps.Lag(at(31_000), p), 0)
}

func TestTheShortestRoundTripRisesOnlyUpToTheProbeTimeout(t *testing.T) {
	ps, p := measuredPath()
	for second := range 300 {
		ps.OnPrompt(at(1000*second), p, 2*p.Shortest(), RoundTrip{})
		ps.Relearn(at(1000*second), p)
	}
	check(t, "shortest round trip", p.Shortest(), 200*ms)
}

func TestALagMayBeAdoptedAfterTheAdoptionTime(t *testing.T) {
	ps, p := measuredPath()
	ps.OnLate(at(0), p, from(1, 600*ms))
	check(t, "lasting before 28 s", ps.HasLastingLag(at(27_999), p), false)
	check(t, "lasting at 28 s", ps.HasLastingLag(at(28_000), p), true)
	p.AdoptLag()
	check(t, "still late", p.IsLate(600*ms), false)
}

func TestDisowningRestoresTheRoundTripBeforeTheFirstAdoption(t *testing.T) {
	ps, p := measuredPath()
	ps.Adopt(p, 600*ms)
	p = ps.Add(member.NodeID{1})
	ps.Guess(p, member.NodeID{}, false)
	check(t, "adopted round trip", p.Shortest(), 600*ms)
	ps.Adopt(p, 2000*ms)
	ps.Disown()
	check(t, "restored round trip", ps.Initial(), 10*ms)
	check(t, "still adopted", ps.HasAdopted(), false)
}
