package census

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestOnlyMembersLostAtOnceMakeASideTheSmallerOne(t *testing.T) {
	const day = 24 * time.Hour
	lost := func(at time.Duration) Member { return Member{Since: member.Time(at), Standing: member.Silent} }
	left := func(at time.Duration) Member { return Member{Since: member.Time(at), Standing: member.Ended} }
	retired := Member{Since: member.Time(day), Standing: member.Ended, Retired: true}
	replaced := Member{Since: member.Time(day), Standing: member.Replaced}
	for _, tt := range []struct {
		name    string
		alive   int
		absent  []Member
		smaller bool
		since   time.Duration
	}{
		{"nobody is absent", 1, nil, false, 0},
		{"the larger side", 3, []Member{lost(day), lost(day)}, false, 0},
		{"an even split", 2, []Member{lost(day + time.Second), lost(day)}, true, day},
		{"all peers are lost", 1, []Member{lost(day)}, true, day},
		{"all peers have left or crashed", 1, []Member{left(day), left(day)}, false, 0},
		{"one host a day", 2, []Member{lost(day), lost(2 * day), lost(3 * day)}, false, 0},
		{"a loss, and then a scale-in", 1, []Member{lost(day), lost(day), left(2 * day), left(2 * day)}, false, 0},
		{"a scale-in, and then a loss", 2, []Member{left(day), left(day), lost(2 * day), lost(2 * day)}, true, 2 * day},
		{"an operator has retired enough of the lost", 2, []Member{lost(day), retired, retired}, false, 0},
		{"the retired are not on this side", 2, []Member{lost(day), lost(day), retired}, true, day},
		{"unless they were lost later", 2, []Member{lost(0), lost(0), retired}, false, 0},
		{"the replaced never are", 2, []Member{lost(day), lost(day), replaced}, true, day},
	} {
		since, _ := New(nil, time.Second, 30*time.Second).side(tt.absent, tt.alive, tt.alive > 1)
		smaller := since != member.Never
		if smaller != tt.smaller || smaller && since != member.Time(tt.since) {
			t.Errorf("%s: %t since %v, want %t since %v", tt.name, smaller, time.Duration(since), tt.smaller, tt.since)
		}
	}
}
