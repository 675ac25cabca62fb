package broadcast

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestTwoOfTheLargestMessagesMayBeInFlight(t *testing.T) {
	w := newWorld(t, 2, 1)
	n := w.nodes[0]
	largest := make([]byte, n.cfg.Limits.MessageSize)
	topic := string(make([]byte, wire.TopicMax))
	for i := range 2 {
		if _, _, err := n.Publish(w.now, &Message{Topic: topic, Payload: largest}); err != nil {
			t.Fatalf("message %d: %v", i+1, err)
		}
	}
	if _, _, err := n.Publish(w.now, &Message{Topic: topic, Payload: make([]byte, contentOverhead)}); !errors.Is(err, ErrBackpressure) {
		t.Errorf("more than two of the largest: %v", err)
	}
}

func TestARefusalSaysWhatIsOnItsWay(t *testing.T) {
	m := newWorld(t, 1, 1).nodes[0]
	for want, o := range map[string]load{
		"7 bytes: 2 messages with 8388600 bytes have not reached all members yet, limits 1024 and 8388608": {count: 2, bytes: 8388600},
		"7 bytes: members that do not answer have yet to get 8388616 bytes, limit 8388608":                 {late: 8388616},
	} {
		m.Machine.receipts.own = o
		if err := m.Machine.receipts.busy(7); !errors.Is(err, ErrBackpressure) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// queuedFor returns the bytes of the distinct messages that wait for acks.
func (n *node) queuedFor() (bytes int) {
	seen := map[*broadcast]bool{}
	for _, l := range n.links.all {
		lane := &l.lanes[wire.LaneBulk]
		for _, p := range lane.All() {
			if p.Item.broadcast != nil && !seen[p.Item.broadcast] {
				seen[p.Item.broadcast] = true
				bytes += p.Item.broadcast.size
			}
		}
	}
	return bytes
}

// flood publishes large messages as fast as they are admitted, and returns how
// long the longest wait was.
func (w *world) flood(n *node, size, count int) (longest time.Duration) {
	w.t.Helper()
	limit := n.cfg.Limits.InFlightBytes
	for i := 0; i < count; {
		began := w.now
		for {
			_, _, err := n.Publish(w.now, &Message{Topic: "topic", Payload: make([]byte, size)})
			w.after(n)
			if got := n.queuedFor(); got > 3*limit || n.Machine.receipts.own.late > 2*limit || got > n.Machine.receipts.own.bytes+n.Machine.receipts.own.late+2*contentOverhead {
				w.t.Fatalf("message %d: %d bytes wait for acks, %d count as in flight and %d as late", i+1, got, n.Machine.receipts.own.bytes, n.Machine.receipts.own.late)
			}
			if err == nil {
				break
			}
			if !errors.Is(err, ErrBackpressure) || w.now.Sub(began) > time.Minute {
				w.t.Fatal(err)
			}
			w.runFor(5 * time.Millisecond)
		}
		longest = max(longest, w.now.Sub(began))
		i++
	}
	return longest
}

// A member that has crashed and is not yet declared dead delays a publisher of large messages by one
// timeout, once. The messages that are kept for it stay within their limit.
func TestACrashedMemberDoesNotStopLargeMessages(t *testing.T) {
	testsize.Large(t)
	for _, c := range []struct{ nodes, crashed int }{{2, 1}, {3, 1}, {6, 2}, {13, 3}} {
		t.Run(fmt.Sprint(c.nodes), func(t *testing.T) {
			w := newWorld(t, c.nodes, 3, func(cfg *Config) { cfg.Limits.WindowBytes = 256 << 20 })
			w.acquainted(2 * time.Millisecond)
			n := w.nodes[0]
			w.flood(n, 4<<20, 2)
			w.runFor(5 * time.Second)
			for _, dead := range w.nodes[1 : 1+c.crashed] {
				dead.dead = true
			}
			if longest := w.flood(n, 4<<20, 24); longest > bulkTimeoutStart {
				t.Errorf("the publisher was blocked for %v", longest)
			}
			w.probeFor(60)
			w.checkEverybody(0, 26)
			w.runFor(time.Minute)
			if n.Machine.receipts.own != (load{}) || len(n.Machine.receipts.lagging) != 0 || n.queuedFor() != 0 || n.Stats().QueueBytes != 0 {
				t.Errorf("%+v, %d bytes are left", n.Machine.receipts.own, n.queuedFor())
			}
			for seq := uint64(1); seq <= 26; seq++ {
				if e := n.receipts[seq]; !e.Done || e.Count > c.nodes {
					t.Errorf("receipt %d: %d, done %v", seq, e.Count, e.Done)
				}
			}
		})
	}
}

// A member that was silent while others published many large messages pulls them afterwards.
func TestASilentMemberPullsLargeMessagesLater(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	w := newWorld(t, 4, 5, func(cfg *Config) { cfg.Limits.WindowBytes = 256 << 20 })
	w.acquainted(2 * time.Millisecond)
	n, silent := w.nodes[0], w.nodes[2]
	w.cut = func(from, to *node) bool { return from == silent || to == silent }
	w.flood(n, 2<<20, 20)
	w.runFor(5 * time.Second)
	w.cut = nil
	w.probeFor(50)
	w.checkEverybody(0, 20)
	if pulled := silent.Stats().Repaired; silent.missed != 0 || pulled == 0 {
		t.Errorf("%d missed, %d pulled", silent.missed, pulled)
	}
	for _, e := range silent.events {
		if e.Kind == effect.MessageReceived && len(e.Value) != 2<<20 {
			t.Errorf("message %d has %d bytes", e.Seq, len(e.Value))
		}
	}
}

// Unfinished broadcasts are not evicted to make room for others. A member without room takes a broadcast
// later, and no member misses one, however many publish at once.
func TestNoLargeMessageIsLostWhenManyPublishAtOnce(t *testing.T) {
	testsize.Large(t)
	for _, c := range []struct{ publishers, size int }{{8, 4 << 20}, {16, 2 << 20}, {16, 4 << 20}} {
		t.Run(fmt.Sprint(c.publishers, " of ", c.size>>20, " MiB"), func(t *testing.T) {
			w := newWorld(t, 16, 1)
			w.acquainted(2 * time.Millisecond)
			for i := range c.publishers {
				w.publish(i, string(make([]byte, c.size)), false)
			}
			for range 8 {
				w.probeFor(1)
				for _, n := range w.nodes {
					n.checkRoom(t)
				}
			}
			for i := range c.publishers {
				w.checkEverybody(i, 1)
			}
			for _, n := range w.nodes {
				if n.missed != 0 {
					t.Errorf("node %d missed %d", n.n, n.missed)
				}
			}
		})
	}
}

// checkRoom fails if the broadcasts that are kept, or the unfinished ones, exceed their limits.
func (n *node) checkRoom(t *testing.T) {
	t.Helper()
	coming := 0
	for _, b := range n.intake.partials {
		coming += b.size
	}
	limits := n.cfg.Limits
	if most := unfinishedWindows*limits.WindowBytes + limits.MessageSize + contentOverhead; coming > most || n.window.bytes > limits.WindowBytes {
		t.Fatalf("node %d: %d bytes are coming in, at most %d; %d are kept, at most %d",
			n.n, coming, most, n.window.bytes, limits.WindowBytes)
	}
}
