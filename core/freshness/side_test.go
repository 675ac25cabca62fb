package freshness

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestOnlyMembersLostAtOnceMakeASideTheSmallerOne(t *testing.T) {
	const day = 24 * time.Hour
	lost := func(at time.Duration) Absence { return Absence{Since: member.Time(at)} }
	left := func(at time.Duration) Absence { return Absence{Since: member.Time(at), Explained: true} }
	for _, tt := range []struct {
		name    string
		alive   int
		absent  []Absence
		smaller bool
		since   time.Duration
	}{
		{"nobody is absent", 1, nil, false, 0},
		{"the larger side", 3, []Absence{lost(day), lost(day)}, false, 0},
		{"an even split", 2, []Absence{lost(day + time.Second), lost(day)}, true, day},
		{"all peers are lost", 1, []Absence{lost(day)}, true, day},
		{"all peers have left or crashed", 1, []Absence{left(day), left(day)}, false, 0},
		{"one host a day", 2, []Absence{lost(day), lost(2 * day), lost(3 * day)}, false, 0},
		{"a loss, and then a scale-in", 1, []Absence{lost(day), lost(day), left(2 * day), left(2 * day)}, false, 0},
		{"a scale-in, and then a loss", 2, []Absence{left(day), left(day), lost(2 * day), lost(2 * day)}, true, 2 * day},
		{"an operator has removed enough of the lost", 2, []Absence{lost(day), lost(day), left(2 * day)}, false, 0},
	} {
		since, smaller := smallerSide(tt.absent, tt.alive, 90*time.Second)
		if smaller != tt.smaller || since != member.Time(tt.since) {
			t.Errorf("%s: %t since %v, want %t since %v", tt.name, smaller, time.Duration(since), tt.smaller, tt.since)
		}
	}
}
