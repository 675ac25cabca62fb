package swim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestTimeoutFollowsTheRoundTrip(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		measured  []time.Duration
		estimated time.Duration
		want      time.Duration
	}{
		{nil, 0, 200 * ms},
		{nil, 20 * ms, 140 * ms},
		{[]time.Duration{ms}, 20 * ms, 100 * ms}, // the least
		{[]time.Duration{80 * ms}, 0, 160 * ms},  // twice the first
		{[]time.Duration{50 * ms, 50 * ms, 50 * ms, 50 * ms, 50 * ms}, 0, 100 * ms},
		{[]time.Duration{180 * ms}, 0, 250 * ms}, // the most: helpers need their time
	} {
		r := newRig(t, 1, func(c *Config) {
			c.RTT = func(member.NodeID) (time.Duration, bool) { return tt.estimated, tt.estimated > 0 }
		})
		e := r.entry(1)
		for _, d := range tt.measured {
			r.cfg.Congestion.Measure(r.now, e.ID(), r.now.Add(-d))
		}
		if got := r.prober.timeoutOf(r.now, e); got != tt.want {
			t.Errorf("%v, estimated %v: %v, want %v", tt.measured, tt.estimated, got, tt.want)
		}
	}
}
