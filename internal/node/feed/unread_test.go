package feed

import (
	"maps"
	"sync/atomic"
	"testing"

	"github.com/hearsay-gossip/hearsay/view"
)

func TestUnreadCountsEachOriginOnceBehindMarkers(t *testing.T) {
	for _, latest := range []bool{false, true} {
		var u Unread
		for range 2 {
			l := Messages(1)
			l.Values, l.Latest = 2, latest
			q := New(l, new(atomic.Uint64), nil)
			u.Follow(q, false)
			q.Push([]view.Message{{Epoch: 1}, {Epoch: 1}, {Epoch: 3, Direct: true}, {Epoch: 2}, {Epoch: 2, Missed: 5}, {Epoch: 1}})
		}
		if got, want := u.Count(), (Counts{{Epoch: 1}: 3, {Epoch: 2}: 6}); !maps.Equal(got, want) {
			t.Errorf("latest %t: %v, want %v", latest, got, want)
		}
	}
}
