package census

import (
	"slices"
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
		since, _ := New(arrivals{}, time.Second, 30*time.Second).side(tt.absent, tt.alive, tt.alive > 1)
		smaller := since != member.Never
		if smaller != tt.smaller || smaller && since != member.Time(tt.since) {
			t.Errorf("%s: %t since %v, want %t since %v", tt.name, smaller, time.Duration(since), tt.smaller, tt.since)
		}
	}
}

// arrivals is a node whose members have first joined at some times.
type arrivals struct {
	Node
	at []time.Duration
}

func (a arrivals) Arrivals(after member.Time) (count int) {
	for _, at := range a.at {
		if member.Time(at) > after {
			count++
		}
	}
	return count
}

func TestAMemberAndItsSuccessorCountOnce(t *testing.T) {
	const cut, soon, later = time.Hour, time.Hour + time.Second, 2 * time.Hour
	gone := func(at time.Duration, s member.Standing) Member { return Member{Since: member.Time(at), Standing: s} }
	left, silent, replaced := gone(later, member.Ended), gone(later, member.Silent), gone(later, member.Replaced)
	for _, tt := range []struct {
		name     string
		alive    int
		gone     []Member // beside the four that were lost in the cut
		arrivals []time.Duration
		smaller  bool
	}{
		{"two of three are replaced", 3, []Member{left, left}, []time.Duration{later, later}, true},
		{"at once", 3, []Member{gone(soon, member.Ended), gone(soon, member.Ended)}, []time.Duration{soon, soon}, true},
		{"after their hosts have failed", 3, []Member{silent, silent}, []time.Duration{later, later}, true},
		{"one is replaced twice", 3, []Member{left, left}, []time.Duration{soon, later}, true},
		{"the larger side shrinks", 3, []Member{left, left}, nil, false},
		{"the larger side shrinks and replaces a member", 3, []Member{left, left, left}, []time.Duration{later}, false},
		{"the larger side shrinks and rebuilds members", 3, []Member{left, left, replaced, replaced}, []time.Duration{later, later}, false},
		{"the smaller side outgrows the loss", 5, nil, []time.Duration{later, later}, false},
	} {
		absent := append(slices.Repeat([]Member{gone(cut, member.Silent)}, 4), tt.gone...)
		since, _ := New(arrivals{at: tt.arrivals}, time.Second, 30*time.Second).side(absent, tt.alive, true)
		if smaller := since != member.Never; smaller != tt.smaller {
			t.Errorf("%s: smaller is %t", tt.name, smaller)
		}
	}
}
