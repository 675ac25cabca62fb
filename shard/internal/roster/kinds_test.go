package roster

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// The holders began in this order.
var (
	exposing = place.Status{ID: member.NodeID{1}, Run: 1, Since: 1, Phase: place.Serving, Exposed: true}
	agent    = place.Status{ID: member.NodeID{2}, Run: 2, Since: 2, Phase: place.Serving, Agent: true}
	private  = place.Status{ID: member.NodeID{3}, Run: 3, Since: 3, Phase: place.Serving}
)

// sifted returns the view of a roster that knows some reachable members and some suspected ones.
func (r *Roster) sifted(reachable []place.Status, suspected ...place.Status) *View {
	v := &View{Statuses: map[uint64]place.Status{}, Absent: suspected}
	for _, c := range reachable {
		v.Statuses[c.Run] = c
	}
	r.sift(v)
	return v
}

func TestAHolderTakesNoneOfTheOtherKindForAPeer(t *testing.T) {
	for _, c := range []struct{ self, other place.Status }{{private, agent}, {agent, private}} {
		r := &Roster{holds: true, self: c.self}
		if v := r.sifted([]place.Status{c.other}); len(v.Statuses) > 0 {
			t.Errorf("%+v works with %+v", c.self, v.Statuses)
		}
		if v := r.sifted(nil, c.other); len(v.Absent) > 0 {
			t.Errorf("%+v waits for %+v", c.self, v.Absent)
		}
	}
}

func TestAHolderThatIsKnownStillYieldsWhenItsRivalHasGone(t *testing.T) {
	for phase, want := range map[place.Phase]bool{place.Waiting: false, place.Serving: true} {
		r := &Roster{holds: true, self: private}
		r.self.Phase = phase
		if r.sifted([]place.Status{agent}).Rival == nil {
			t.Errorf("in phase %d, it ignores the agent", phase)
		}
		if got := r.sifted(nil).Rival != nil; got != want {
			t.Errorf("in phase %d, it yields: %t", phase, got)
		}
	}
}

func TestAnAgentSeesNoHolderWhileOneKeepsItsKeysToItself(t *testing.T) {
	for name, c := range map[string]struct {
		reachable, suspected []place.Status
		access               sharding.Access
		seen                 int
	}{
		"nobody":                       {nil, nil, sharding.Unheld, 0},
		"a program that exposes":       {[]place.Status{exposing}, nil, sharding.Exposed, 1},
		"a private one beside it":      {[]place.Status{exposing, private}, nil, sharding.Closed, 0},
		"a suspected private one":      {[]place.Status{exposing}, []place.Status{private}, sharding.Closed, 0},
		"a later agent beside it":      {[]place.Status{exposing, agent}, nil, sharding.Exposed, 1},
		"an agent and a later program": {[]place.Status{agent, private}, nil, sharding.OfAgents, 1},
	} {
		v := (&Roster{keepsToExposed: true}).sifted(c.reachable, c.suspected...)
		if v.Access != c.access || len(v.Statuses)+len(v.Absent) != c.seen {
			t.Errorf("%s: the access is %d, with the holders %v and %v", name, v.Access, v.Statuses, v.Absent)
		}
	}
}
