package timeline

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// watch lets some time pass, in which the timeline looks at its node as often as in an agent.
func (r *rig) watch(d time.Duration) {
	const every = 5 * time.Second
	for range d / every {
		synctest.Sleep(every)
		r.Review()
	}
}

func TestTheTimelineIsCompleteOnlySinceTheEndOfAPartition(t *testing.T) {
	withRig(t, func(r *rig) {
		r.watch(time.Minute)
		if found := read(r.t, r.Timeline, Query{}); !found.CompleteSince.Equal(r.started) || found.Problems != nil {
			r.t.Errorf("before: complete since %v, with the problems %q", found.CompleteSince, found.Problems)
		}
		cut := time.Now()
		r.cluster.CutLink(0, 1)
		r.watch(time.Minute)
		synctest.Sleep(time.Second)
		healed := stamp(time.Now())
		if found := read(r.t, r.Timeline, Query{}); !found.CompleteSince.Equal(healed) || !strings.Contains(fmt.Sprint(found.Problems), "stale") {
			r.t.Errorf("meanwhile: complete since %v, with the problems %q", found.CompleteSince, found.Problems)
		}
		r.cluster.Heal()
		r.watch(3 * time.Minute)
		found := read(r.t, r.Timeline, Query{})
		i := slices.IndexFunc(found.Entries, func(e Entry) bool { return e.Kind == api.KindGap })
		if i < 0 || found.Problems != nil {
			r.t.Fatalf("afterwards: %q, with the problems %q", texts(found), found.Problems)
		}
		if gap := found.Entries[i]; gap.First.After(cut) || gap.Time.Before(healed) || !gap.Time.Equal(found.CompleteSince) {
			r.t.Errorf("cut from %v to %v: complete since %v, with the gap %+v", cut, healed, found.CompleteSince, gap)
		}
	})
}

func TestTheTimelineIsCompleteOnlySinceTheEndOfAPause(t *testing.T) {
	withRig(t, func(r *rig) {
		resumed := stamp(time.Now().Add(time.Minute))
		r.cluster.Freeze(0, time.Minute)
		synctest.Sleep(3 * time.Minute)
		if got := read(r.t, r.Timeline, Query{}).CompleteSince; got.Sub(resumed).Abs() > time.Second {
			r.t.Errorf("complete since %v, want %v", got, resumed)
		}
	})
}
