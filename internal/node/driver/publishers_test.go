package driver

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
)

func TestTheNewestPublisherGoesFirstAndNoneWaitsForEver(t *testing.T) {
	var ps publishers
	for i := range 7 {
		p := &publisher{since: core.Time(i)}
		p.claimed.Store(i == 1 || i == 5) // these have given up
		ps.add(p)
	}
	var order []core.Time
	for _, now := range []time.Duration{time.Second, time.Second, time.Minute, time.Minute, time.Minute} {
		order = append(order, ps.next(core.Time(now)).since)
	}
	if want := []core.Time{6, 4, 0, 3, 2}; !slices.Equal(order, want) || ps.next(core.Time(time.Minute)) != nil {
		t.Errorf("the order is %v, want %v and no more", order, want)
	}
}
