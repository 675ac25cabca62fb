package swim

import (
	"maps"
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestHelpersAreOfManyZones(t *testing.T) {
	for _, tt := range []struct {
		zones []string // of the persons, from the first on; the others are in "a"
		want  int      // distinct zones among three helpers
	}{
		{[]string{"b", "c"}, 3},
		{[]string{"b", "c", "d", "e"}, 3},
		{[]string{"b"}, 2},
		{nil, 1},
	} {
		for seed := range uint64(20) {
			r := newRig(t, 30, seeded(seed), func(c *Config) {
				c.Zone = func(id member.NodeID) string {
					if n := number(id); n >= 1 && n <= len(tt.zones) {
						return tt.zones[n-1]
					}
					return "a"
				}
			})
			people, zones := map[int]bool{}, map[string]bool{}
			for _, e := range r.prober.helpers(r.entry(30)) {
				people[number(e.ID())] = true
				zones[r.prober.zone(e)] = true
			}
			if len(people) != LAN().Helpers || people[0] || people[30] || len(zones) != tt.want {
				t.Fatalf("zones %v, random seed %d: helpers %v in %v", tt.zones, seed, people, zones)
			}
		}
	}
}

// Nodes that publish no zone may be anywhere, so none of them is preferred to another.
func TestHelpersOfUnknownZonesStay(t *testing.T) {
	choose := func(adjust func(*Config)) map[int]bool {
		people := map[int]bool{}
		r := newRig(t, 30, adjust)
		for _, e := range r.prober.helpers(r.entry(30)) {
			people[number(e.ID())] = true
		}
		return people
	}
	silent := choose(func(c *Config) { c.Zone = func(member.NodeID) string { return "" } })
	if without := choose(func(*Config) {}); !maps.Equal(silent, without) {
		t.Errorf("helpers %v, without zones %v", silent, without)
	}
}
