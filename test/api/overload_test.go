package api

import (
	"context"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// queued is a transport that says that each datagram has waited on its host for the delay of the network.
type queued struct {
	transport.Transport
	delay *atomic.Int64
}

func (q queued) Waited() time.Duration { return time.Duration(q.delay.Load()) }
func (q queued) Unread() time.Duration { return 0 }

// congestible returns four nodes that know their round trips, and the delay of their network. To the
// second node that delay is a queue before its CPU.
func congestible(t *testing.T) (*virtual, []*Node, *atomic.Int64) {
	v, delay := newVirtual(t), new(atomic.Int64)
	v.network = mem.NewNetwork(mem.Options{
		Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond + time.Duration(delay.Load()) },
	})
	second, err := v.network.Listen(addrOf(2))
	if err != nil {
		t.Fatal(err)
	}
	nodes := []*Node{v.start(1), v.start(2, func(c *Config) { c.Transport = queued{second, delay} }), v.start(3), v.start(4)}
	time.Sleep(20 * time.Second)
	return v, nodes, delay
}

func TestBroadcastWaitsAndDoesNotFailWhileTheNetworkIsCongested(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, nodes, delay := congestible(t)
		const burst = 20
		longestWait := func(deadline time.Duration) (longest time.Duration) {
			for range burst {
				ctx, cancel := context.WithTimeout(t.Context(), deadline)
				begun := time.Now()
				_, err := nodes[0].Broadcast(ctx, Message{Topic: "t"})
				cancel()
				if err != nil {
					t.Fatal(err)
				}
				longest = max(longest, time.Since(begun))
			}
			return longest
		}
		if got := longestWait(time.Hour); got != 0 {
			t.Errorf("waited %v on a calm network", got)
		}
		delay.Store(int64(time.Second))
		v.await("a fallback", func() bool { return nodes[0].Stats().Congestion.Fallbacks > 0 })
		if got := longestWait(time.Hour); got < 500*time.Millisecond || got > 5*time.Second {
			t.Errorf("waited up to %v, want about a round trip", got)
		}
		if got := longestWait(100 * time.Millisecond); got != 50*time.Millisecond {
			t.Errorf("waited up to %v, want half of the time until the deadline", got)
		}
		delay.Store(0)
		v.await("all messages", func() bool { return nodes[3].Stats().Messages.Delivered == 3*burst })
		time.Sleep(10 * time.Second)
		if got := longestWait(time.Hour); got != 0 {
			t.Errorf("waited %v after the queue has drained", got)
		}
	})
}

func TestAnOverloadedNodeNamesTheLikelyCause(t *testing.T) {
	testsize.Medium(t)
	const link, cpu = "its link is full, or all other members are overloaded", "packets wait for its CPU"
	for name, write := range map[string]func(*Node, byte) error{
		"idle": nil,
		"metadata": func(n *Node, b byte) error {
			return n.Meta().Set(context.Background(), "k", append(make([]byte, 900), b))
		},
		"messages": func(n *Node, _ byte) error {
			_, err := n.Broadcast(context.Background(), Message{Topic: "t", Payload: make([]byte, 900)})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, nodes, delay := congestible(t)
				delay.Store(int64(500 * time.Millisecond))
				for i, begun := byte(0), time.Now(); time.Since(begun) < 25*time.Second; i++ {
					if write != nil {
						mustSucceed(t, write(nodes[2], i))
					}
					time.Sleep(50 * time.Millisecond)
				}
				for i, want := range []string{link, cpu, link, link} {
					if write != nil {
						want += "; most messages and writes come from node-3"
					}
					if got := nodes[i].Stats().Congestion; got.Cause != want || got.Overloaded < 20*time.Second {
						t.Errorf("node %d: %+v, want the cause %q", i+1, got, want)
					}
				}
				delay.Store(0)
				for _, n := range nodes {
					v.await("calm", func() bool {
						got := n.Stats().Congestion
						return got.Overloaded == 0 && got.Cause == ""
					})
				}
			})
		})
	}
}

func TestAWriterOfLargeValuesIsNamedBeforeOneOfManySmallOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes, delay := congestible(t)
		put := func(n *Node, key string, size int) {
			_, err := n.Facts("").Put(t.Context(), key, strings.Repeat("v", size))
			mustSucceed(t, err)
		}
		delay.Store(int64(500 * time.Millisecond))
		for i := range 200 {
			put(nodes[3], "small"+strconv.Itoa(i), 1)
			if i%10 == 0 {
				put(nodes[2], "large"+strconv.Itoa(i), 20_000)
			}
			time.Sleep(100 * time.Millisecond)
		}
		for i, n := range nodes {
			if got := n.Stats().Congestion; !strings.HasSuffix(got.Cause, "come from node-3") {
				t.Errorf("node %d: %+v", i+1, got)
			}
		}
	})
}
