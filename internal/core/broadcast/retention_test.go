package broadcast

import (
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Node 1 gets a chunk of each of two origins every 20 s. Node 0 is declared dead when its message is older than a window.
func TestAReceiverWaitsOneWindowForAnOriginThatIsGone(t *testing.T) {
	w := newWorld(t, 3, 1)
	w.cut = func(_, _ *node) bool { return true }
	n := w.nodes[1]
	trickle := func(chunk int, origins ...int) {
		for _, i := range origins {
			n.onRelay(w.now, n.links.linkFrom(effect.Peer{ID: idOf(i)}), &wire.Relay{
				Dot: wire.Dot{Origin: idOf(i), Epoch: 1, Seq: 1}, Chunked: true, Chunk: chunk, Size: 20 * wire.ChunkSize,
				Body: make([]byte, wire.ChunkSize),
			})
		}
		w.after(n)
		w.runFor(20 * time.Second)
	}
	for chunk := range 5 {
		trickle(chunk, 0, 2)
	}
	*n.view = *n.view.without(idOf(0))
	trickle(5, 2)
	trickle(6, 2)
	early := n.missed
	trickle(7, 2)
	trickle(8, 2)
	if early != 0 || n.missed != 1 {
		t.Errorf("%d messages are missed after 40 s, and %d after 80 s; want 0 and 1", early, n.missed)
	}
}

func TestTheBudgetPaysForResendsOnANewRoute(t *testing.T) {
	for broke, want := range map[bool]uint64{false: 10, true: 1} {
		w := newWorld(t, 2, 1)
		w.nodes[1].dead = true
		for range 10 {
			w.publish(0, strings.Repeat("x", 800), false)
		}
		w.runFor(time.Millisecond)
		n := w.nodes[0]
		for spends := broke; spends; {
			spends = n.cfg.Congestion.Budget.Spend(w.now, congestion.Retry)
		}
		n.Rerouted(w.now, idOf(1))
		if got := n.Stats().Retransmits; got != want {
			t.Errorf("%d resends, want %d", got, want)
		}
	}
}
