package broadcast

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
)

// Without digests, a node is not told that missed broadcasts are no longer kept. It must take new ones
// nevertheless, even if the origin has sent more than dedup.AheadMax in the meantime.
func TestALateMemberTakesBroadcastsWithoutDigests(t *testing.T) {
	w := newWorld(t, 4, 1, func(c *Config) { c.Timing.HeardDelay = -1 })
	w.acquainted(2 * time.Millisecond)
	origin, late := w.nodes[0], w.nodes[3]
	for _, made := range []uint64{dedup.AheadMax + 10, 3 * dedup.AheadMax} { // before it joined, and while it was away
		o := origin.heard.index[origin.id]
		if o == nil {
			w.publish(0, "first", true)
			o = origin.heard.index[origin.id]
			w.runFor(time.Second)
		}
		origin.seq = made
		o.StartAt(made)
		for range 3 {
			seq := w.publish(0, "new", true)
			w.runFor(time.Second)
			if late.has(0, seq) != 1 {
				t.Errorf("broadcast %d came %d times", seq, late.has(0, seq))
			}
		}
	}
}
