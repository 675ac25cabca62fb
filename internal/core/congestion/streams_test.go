package congestion

import (
	"testing"
	"time"
)

func TestAGrowingQueueDoesNotHideStarvedStreams(t *testing.T) {
	for _, tt := range []struct {
		name     string
		messages bool
		waited   time.Duration
		want     bool
	}{
		{"beside messages", true, 3 * time.Second, true},
		{"within a period and three round trips", true, 2 * time.Second, false},
		{"without messages", false, 3 * time.Second, false},
	} {
		r := newRig()
		r.now = r.now.Add(tt.waited)
		r.delay()
		r.overall = RoundTrip{Mean: 400 * ms, Deviation: 300 * ms}
		if tt.messages {
			r.OnMessage(r.now)
		}
		r.OnStreamWait(r.now, peer(1), tt.waited)
		r.OnStreamWait(r.now, peer(2), tt.waited)
		if got := r.Notifies(r.now); got != tt.want {
			t.Errorf("%s: deficit = %t, want %t", tt.name, got, tt.want)
		}
	}
}
