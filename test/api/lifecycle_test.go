package api

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/transport/stream"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

// brokenTransport fails to receive once its channel is closed.
type brokenTransport struct {
	transport.Transport
	receive chan struct{}
}

var errBroken = errors.New("cable cut")

func (b brokenTransport) Receive([]byte) (int, netip.AddrPort, error) {
	<-b.receive
	return 0, netip.AddrPort{}, errBroken
}

func TestABrokenTransportStopsTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		tr, err := v.network.Listen(addrOf(1))
		if err != nil {
			t.Fatal(err)
		}
		broken := brokenTransport{Transport: tr, receive: make(chan struct{})}
		logs := &recorder{}
		cfg := v.config(1)
		cfg.Transport, cfg.Logger = broken, logs.logger()
		n, err := Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		if n.Err() != nil {
			t.Errorf("Err before the fault: %v", n.Err())
		}
		close(broken.receive)
		<-n.Done()
		if err := n.Err(); !errors.Is(err, errBroken) {
			t.Errorf("Err = %v, want %v", err, errBroken)
		}
		if got := logs.count("node stopped"); got != 1 {
			t.Errorf("%d log lines say that the node stopped, want 1", got)
		}
	})
}

func TestATransportClosedFromOutsideStopsTheNode(t *testing.T) {
	closeUnder := func(t *testing.T, tr transport.Transport, cfg Config) {
		cfg.Transport = tr
		n, err := Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := tr.Close(); err != nil {
			t.Error(err)
		}
		<-n.Done()
		if err := n.Err(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("Err = %v", err)
		}
		if _, err := n.Broadcast(t.Context(), Message{Topic: "t"}); !errors.Is(err, ErrClosed) {
			t.Errorf("Broadcast = %v", err)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		tr, err := v.network.Listen(addrOf(1))
		if err != nil {
			t.Fatal(err)
		}
		closeUnder(t, tr, v.config(1))
	})
	overSockets, err := udp.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closeUnder(t, overSockets, newVirtual(t).config(1))
	overStreams, err := stream.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closeUnder(t, overStreams, newVirtual(t).config(1))
}

func TestCloseIsIdempotentAndConcurrent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.cluster(3)[1]
		var closing sync.WaitGroup
		for range 10 {
			closing.Go(func() { closeNode(t, n) })
		}
		closing.Wait()
		select {
		case <-n.Done():
		default:
			t.Error("Done is not closed")
		}
		if got := len(n.Members()); got != 3 {
			t.Errorf("%d members after Close, want the last view of 3", got)
		}
		if s := n.Stats(); s.StreamsOpen != 0 || s.Joins != 1 {
			t.Errorf("after Close: %d streams open, %d joins", s.StreamsOpen, s.Joins)
		}
	})
}

// TestStartAndCloseLeaveNothingBehind compares the process before and after
// many nodes, one in twenty of which joined a cluster.
func TestStartAndCloseLeaveNothingBehind(t *testing.T) {
	testsize.Medium(t)
	rounds := testsize.Pick(500, 500, 10_000)
	network := mem.NewNetwork(mem.Options{})
	cycle := func(rounds int) {
		for i := range rounds {
			n := startQuiet(t, network, 1, i+1)
			if i%20 == 0 {
				if _, err := n.Join(t.Context(), addrOf(2).String()); err != nil {
					t.Fatal(err)
				}
			}
			closeNode(t, n)
		}
	}
	defer closeNode(t, startQuiet(t, network, 2, 1))
	cycle(100) // pools and tables of the runtime reach their size
	heapBefore, before := heap.Held(), footprint()
	cycle(rounds)
	heapAfter, after := heap.Held(), footprint()
	if after.goroutines > before.goroutines {
		t.Errorf("%d goroutines after %d rounds, were %d", after.goroutines, rounds, before.goroutines)
	}
	if grown := int64(heapAfter) - int64(heapBefore); grown > 256<<10 {
		t.Errorf("heap grew by %d bytes in %d rounds", grown, rounds)
	}
}

func startQuiet(t *testing.T, network *mem.Network, place, epoch int) *Node {
	t.Helper()
	tr, err := network.Listen(addrOf(place))
	if err != nil {
		t.Fatal(err)
	}
	n, err := Start(t.Context(), Config{
		Name: fmt.Sprint("n", place), Ring: seal.DevRing("test"), Identity: identity(place), Epoch: uint64(epoch),
		Transport: tr, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestStartAndCloseOverSocketsLeaveNothingBehind(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	ctx := limited(t)
	seed := loopback(t, 0)
	cycle := func(rounds int) {
		for i := range rounds {
			n := loopback(t, i)
			if _, err := n.Join(ctx, seed.Self().Addr.String()); err != nil {
				t.Fatal(err)
			}
			closeNode(t, n)
		}
	}
	cycle(10)
	heap.Held() // finalizers close the files that earlier tests have dropped, which could hide a leak
	before := footprint()
	cycle(100)
	// The seed's ends of the streams see the close a moment later.
	for after := footprint(); after.goroutines > before.goroutines || after.files > before.files; after = footprint() {
		if ctx.Err() != nil {
			t.Fatalf("after: %+v, before: %+v", after, before)
		}
		<-time.After(100 * time.Millisecond)
	}
}

type process struct {
	goroutines, files int
}

func footprint() process {
	p := process{goroutines: runtime.NumGoroutine()}
	if entries, err := os.ReadDir("/proc/self/fd"); err == nil { // Linux; elsewhere 0 both times
		p.files = len(entries)
	}
	return p
}

// inBubble counts the goroutines in bubbles of synctest. NumGoroutine also has those of the runtime and of
// earlier tests, and those that are just ending.
func inBubble() int {
	stacks := make([]byte, 8<<20)
	return bytes.Count(stacks[:runtime.Stack(stacks, true)], []byte(", synctest bubble "))
}

func TestAnIdleNodeHasAtMostThreeGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		before := inBubble()
		v.cluster(10)
		synctest.Sleep(time.Minute) // until streams have closed and seeding is idle
		if got := inBubble() - before; got > 30 {
			t.Errorf("%d goroutines for ten nodes, want at most 30", got)
		}
	})
}

func TestAnInsecureNodeSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		for _, insecure := range []bool{true, false} {
			logs := &recorder{}
			n := v.start(1, func(c *Config) {
				c.Insecure, c.Logger = insecure, logs.logger()
				if insecure {
					c.Ring = nil
				}
			})
			warned := logs.count("node is insecure: anybody who reaches it can read and forge its traffic") == 1
			if warned != insecure {
				t.Errorf("insecure %v, warned %v", insecure, warned)
			}
			closeNode(t, n)
		}
	})
}
