package driver

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

func TestOnlyQuickSubscribersKeepGoingBeforeTheAcks(t *testing.T) {
	for _, tt := range []struct {
		takes time.Duration
		first int // of 100 messages in ten seconds
	}{
		{time.Millisecond, 100},
		{9 * time.Millisecond, 10},
		{time.Second, 1},
	} {
		var h handover
		first := 0
		for i := range 100 {
			now := core.Time(i) * core.Time(100*time.Millisecond)
			h.due = true
			if h.take(now) {
				first++
				h.ended(now, now.Add(tt.takes))
			}
			if h.take(now) {
				t.Fatal("subscribers go first in a batch without a message")
			}
		}
		if first != tt.first {
			t.Errorf("a subscriber that takes %v went first %d times, want %d", tt.takes, first, tt.first)
		}
	}
}

func TestADatagramIsPromptOnlyIfItsWaitIsKnownAndShort(t *testing.T) {
	var a arrivals
	for waited, want := range map[time.Duration]bool{0: false, time.Microsecond: true, promptMax: false} {
		arrived := core.Time(time.Second)
		a.begin(arrived.Add(waited), arrived)
		if got := a.prompt.Load(); got != want {
			t.Errorf("after a wait of %v: prompt is %v", waited, got)
		}
	}
}
