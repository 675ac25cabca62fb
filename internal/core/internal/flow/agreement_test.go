package flow

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestADifferenceWaitsForRumors(t *testing.T) {
	const ms = member.Time(time.Millisecond)
	for _, tt := range []struct {
		changed, exchanged member.Time
		slowness           int
		want               bool
	}{
		{9_700 * ms, 9_900 * ms, 1, true},  // nothing new for 300 ms
		{9_701 * ms, 9_001 * ms, 1, false}, // a rumor may be on its way
		{9_999 * ms, 9_000 * ms, 1, true},  // changes keep arriving
		{9_999 * ms, 9_000 * ms, 2, false}, // a slow node waits longer for that
	} {
		if got := Settled(10_000*ms, tt.changed, tt.exchanged, tt.slowness); got != tt.want {
			t.Errorf("changed at %v, exchanged at %v, slowness %d: %v", tt.changed, tt.exchanged, tt.slowness, got)
		}
	}
}
