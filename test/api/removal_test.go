package api

import (
	"fmt"
	"io"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// replacement returns the rings of the three steps by which the key of a ring is replaced.
func replacement(t *testing.T, first *seal.Ring) []*seal.Ring {
	t.Helper()
	installed, err := first.With(seal.Key{7})
	if err != nil {
		t.Fatal(err)
	}
	used, err := installed.Use(installed.KeyIDs()[1])
	if err != nil {
		t.Fatal(err)
	}
	return []*seal.Ring{installed, used, seal.RingOf(first.Cluster(), seal.Key{7})}
}

func setRing(t *testing.T, ring *seal.Ring, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		if err := n.SetRing(ring); err != nil {
			t.Fatal(err)
		}
	}
}

func TestARemovedKeyEndsTheStreamsOfAMemberThatHasNoOther(t *testing.T) {
	for name, out := range map[string]int{"it has accepted them": 0, "it has dialled them": 2} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVirtual(t)
				nodes := v.cluster(3)
				outside, inside := nodes[out], []*Node{nodes[1], nodes[2-out]}
				large := strings.Repeat("x", 20<<10) // too large for a datagram
				put := func(n *Node, key string) {
					if _, err := n.Facts("").Put(t.Context(), key, large); err != nil {
						t.Fatal(err)
					}
				}
				has := func(n *Node, key string) bool { _, found := n.Facts("").Get(key); return found }
				for i, n := range nodes {
					put(n, fmt.Sprint(i))
				}
				time.Sleep(time.Second)
				if outside.Stats().StreamsOpen == 0 {
					t.Fatal("no stream is open")
				}
				for _, ring := range replacement(t, v.ring) {
					setRing(t, ring, inside...)
				}
				put(inside[0], "inside")
				put(inside[1], "inside too")
				put(outside, "outside")
				time.Sleep(time.Second)
				if open := outside.Stats().StreamsOpen; open != 0 {
					t.Errorf("%d streams are open after a second", open)
				}
				time.Sleep(10 * time.Second)
				if has(outside, "inside") || has(outside, "inside too") || has(inside[0], "outside") || has(inside[1], "outside") {
					t.Error("facts have passed after the removal")
				}
				if !has(inside[1], "inside") || !has(inside[0], "inside too") {
					t.Error("facts have not reached the member that stays")
				}
			})
		})
	}
}

func TestAStreamOfAStrangerEndsWithItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(1)
		conn := peer(t, v, listenAt(t, v, 9), 9)
		synctest.Wait()
		begun := time.Now()
		setRing(t, replacement(t, v.ring)[2], n)
		_, _ = io.Copy(io.Discard, conn) // until it ends, for whichever reason
		if took := time.Since(begun); took > time.Second {
			t.Errorf("the stream has ended after %v", took)
		}
	})
}

// Frames are on their way in both directions while the key is replaced, with or without the steps
// between. On a slow path, the time between use and removal is what lets the peers prove the key.
func TestMembersThatStayLoseNoFrame(t *testing.T) {
	testsize.Medium(t)
	for name, tt := range map[string]struct {
		latency, pause time.Duration
		first          int
	}{
		"in steps":       {latency: 20 * time.Millisecond},
		"at once":        {latency: 20 * time.Millisecond, first: 2},
		"on a slow path": {latency: 200 * time.Millisecond, pause: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVirtual(t)
				v.network = mem.NewNetwork(mem.Options{Latency: func(_, _ netip.AddrPort) time.Duration { return tt.latency }})
				slow := func(cfg *Config) { cfg.Timing = WAN().Timing }
				nodes := []*Node{v.start(1, slow), v.start(2, slow)}
				v.await("full views", func() bool { return nodes[0].Stats().Alive == 2 && nodes[1].Stats().Alive == 2 })
				written := make(chan struct{})
				go func() {
					defer close(written)
					for i := range 600 {
						if _, err := nodes[i%2].Facts("").Put(t.Context(), fmt.Sprint(i), strings.Repeat("x", 2<<10)); err != nil {
							t.Error(err)
						}
						time.Sleep(10 * time.Millisecond)
					}
				}()
				time.Sleep(time.Second)
				for _, ring := range replacement(t, v.ring)[tt.first:] {
					setRing(t, ring, nodes...)
					time.Sleep(tt.pause)
				}
				<-written
				time.Sleep(20 * time.Second)
				for i, n := range nodes {
					sent, received := n.Stats().StreamBytesSent, nodes[1-i].Stats().StreamBytesReceived
					if sent != received || sent < 300*2<<10 {
						t.Errorf("node %d has sent %d bytes, of which %d have arrived", i, sent, received)
					}
					for _, d := range n.Stats().Drops {
						if d.Count > 0 && (d.Reason == "stream_lost" || d.Reason == "stream_unreachable") {
							t.Errorf("node %d counts %d times %s", i, d.Count, d.Reason)
						}
					}
				}
			})
		})
	}
}
