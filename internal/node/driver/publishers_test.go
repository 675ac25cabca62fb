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

func TestWaitingPublishersAreBounded(t *testing.T) {
	for size, want := range map[int]int{1: publishersMax, publisherBytesMax / 4: 4} {
		var ps publishers
		for ps.add(&publisher{size: size}) {
		}
		if len(ps.waiting) != want {
			t.Errorf("%d calls with %d bytes wait, want %d", len(ps.waiting), size, want)
		}
		if ps.waiting[0].claimed.Store(true); !ps.add(&publisher{size: size}) {
			t.Errorf("a call with %d bytes that has given up leaves no room", size)
		}
	}
}
