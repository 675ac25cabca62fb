package broadcast

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestALaneFreesTheBufferOfABurstBeforeTheWindowExpires(t *testing.T) {
	w := newWorld(t, 2, 1, func(*Config) {})
	for range 4 * piecesKeep {
		w.publish(0, "payload", false)
	}
	n := w.nodes[0]
	lane := &n.links.byID[idOf(1)].lanes[wire.LaneSmall]
	w.runFor(500 * time.Millisecond)
	if lane.Len() > 0 || lane.Cap() <= piecesKeep {
		t.Fatalf("right after the burst: %d open pieces in %d places", lane.Len(), lane.Cap())
	}
	w.runFor(2 * time.Second)
	n.Tick(w.now) // as the core does for each probe
	if lane.Cap() > 0 {
		t.Errorf("%d places are kept", lane.Cap())
	}
}
