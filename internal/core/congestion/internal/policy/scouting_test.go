package policy

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestThePauseBetweenScoutsDoubles(t *testing.T) {
	s, now := NewScouting(period), at(0)
	for _, periods := range []int{4, 8, 16, 30, 30} {
		s.OnSent(now)
		now = now.Add(time.Duration(periods) * period)
		check(t, "ready during the pause", s.Ready(now-1, 0), false)
		check(t, "ready after it", s.Ready(now, 0), true)
	}
}

func TestACandidateStaysUntilItResponds(t *testing.T) {
	s := NewScouting(period)
	s.Nominate(member.NodeID{1}, at(0))
	s.OnResponse(member.NodeID{2})
	check(t, "ready after another peer's response", s.Ready(at(0), 0), false)
	s.OnResponse(member.NodeID{1})
	check(t, "ready after its own response", s.Ready(at(0), 0), true)
}
