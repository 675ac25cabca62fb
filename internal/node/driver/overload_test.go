package driver

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestFallbacksAreOneEpisodeOnlyIfTheyFillHalfOfTheTime(t *testing.T) {
	for _, c := range []struct{ fallen, calm, longest int }{ // in seconds, again and again for 100 s
		{fallen: 3, calm: 4, longest: 5},
		{fallen: 10, calm: 6, longest: 14},
		{fallen: 3, calm: 2, longest: 99},
	} {
		o, longest := overload{}, time.Duration(0)
		for second := range 100 {
			now, status := core.Time(second)*core.Time(time.Second), congestion.Status{Since: member.Never}
			if second%(c.fallen+c.calm) < c.fallen {
				status.Since = now
			}
			if o.look(now, status); o.active() {
				longest = max(longest, now.Sub(o.since))
			}
		}
		if longest != time.Duration(c.longest)*time.Second {
			t.Errorf("%+v: the longest episode took %v", c, longest)
		}
	}
}

func TestOnlyAnOriginThatStandsOutIsNamed(t *testing.T) {
	a, b, c := member.NodeID{1}, member.NodeID{2}, member.NodeID{3}
	for _, test := range []struct {
		bytes map[member.NodeID]int
		want  member.NodeID
	}{
		{map[member.NodeID]int{a: 9000, b: 4000, c: 4000}, a},
		{map[member.NodeID]int{a: 7000, b: 4000, c: 4000}, member.NodeID{}},
		{map[member.NodeID]int{a: 900}, member.NodeID{}},
	} {
		o := origins{bytes: test.bytes}
		if o.look(core.Time(originsRound)); o.busiest != test.want {
			t.Errorf("%v: named %v", test.bytes, o.busiest)
		}
	}
}
