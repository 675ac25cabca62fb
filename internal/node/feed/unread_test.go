package feed

import (
	"maps"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/frontend/missed"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestABacklogHasTheLossesThatNoReportHasCovered(t *testing.T) {
	for latest, want := range map[bool]missed.Counts{false: {{Epoch: 1}: 1, {Epoch: 2}: 6}, true: {{Epoch: 1}: 2, {Epoch: 2}: 1}} {
		var u Unread
		l := Messages(1)
		l.Values, l.Latest = 2, latest
		q := New(l, new(atomic.Uint64), nil)
		u.Follow(q, false)
		q.Push([]view.Message{{Epoch: 1}, {Epoch: 1}, {Epoch: 3, Direct: true}, {Epoch: 2}, {Epoch: 2, Missed: 5}, {Epoch: 1}})
		if b := u.Backlogs(false)[0]; !maps.Equal(b.Dropped, want) || len(b.Messages) != 2 {
			t.Errorf("latest %t: %d messages wait, and %v were dropped, want %v", latest, len(b.Messages), b.Dropped, want)
		}
		q.Offer(missed.Tops{})
		q.Cover()
		b := u.Backlogs(false)[0]
		if len(b.Dropped) > 0 || slices.ContainsFunc(b.Messages, func(m view.Message) bool { return m.Missed > 0 }) || b.Covered == nil {
			t.Errorf("latest %t: after a report, the backlog is %+v", latest, b)
		}
	}
}
