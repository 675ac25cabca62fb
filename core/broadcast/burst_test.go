package broadcast

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/wire"
)

func TestALaneFreesTheBufferOfABurstBeforeTheWindowExpires(t *testing.T) {
	w := newWorld(t, 2, 1, func(*Config) {})
	for range 4 * piecesKeep {
		w.publish(0, "payload", false)
	}
	n := w.nodes[0]
	lane := &n.links.byID[idOf(1)].lanes[wire.LaneSmall]
	w.runFor(500 * time.Millisecond)
	if lane.open() > 0 || len(lane.pieces) <= piecesKeep {
		t.Fatalf("right after the burst: %d open pieces in %d places", lane.open(), len(lane.pieces))
	}
	w.runFor(2 * time.Second)
	n.Tick(w.now) // as the core does for each probe
	if len(lane.pieces) > 0 {
		t.Errorf("%d places are kept", len(lane.pieces))
	}
}
