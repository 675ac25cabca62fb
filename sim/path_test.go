package sim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

func TestBurstsLoseDatagramsOneWayAndNoFrames(t *testing.T) {
	t.Parallel()
	w, lost := newWired(t), 0
	w.SetPath([]int{0}, []int{1}, Path{Burst: 100 * time.Millisecond})
	for range 1000 {
		w.Run(50 * time.Millisecond)
		if w.try(0, core.Datagram, 10) == "lost" {
			lost++
		}
		if frame, back := w.try(0, core.Stream, 10), w.try(1, core.Datagram, 10); frame != "arrives" || back != "arrives" {
			t.Fatalf("at %v: frame %s, datagram in the other direction %s", w.Now(), frame, back)
		}
	}
	if lost < 30 || lost > 70 {
		t.Errorf("%d of 1000 datagrams are lost, want about 50", lost)
	}
}

func TestOnlyTheFirstFramePaysForTheHandshakeOnAPath(t *testing.T) {
	t.Parallel()
	const d = 100 * time.Millisecond
	w := newWired(t)
	w.SetPath([]int{0, 1}, []int{0, 1}, Path{Delay: d})
	for _, want := range []time.Duration{5 * d, d} {
		if got, _ := w.travel(0, 1, &core.Packet{To: w.ID(1), Lane: core.Stream}); got != want {
			t.Errorf("a frame is %v late, want %v", got, want)
		}
		w.try(0, core.Stream, 10)
	}
}
