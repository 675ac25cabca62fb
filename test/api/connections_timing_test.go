package api

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// The dialer shuts its peer out between each two steps of the dial in turn.
func TestNothingPassesAConnectionWhosePeerIsShutOutDuringTheDial(t *testing.T) {
	testsize.Medium(t)
	const latency = 10 * time.Millisecond
	for name, shutOut := range map[string]func(*testing.T, *Node, member.NodeID){
		"expulsion": func(_ *testing.T, n *Node, peer member.NodeID) { door.Inside.SetExpelled(n, []member.NodeID{peer}) },
		"new key": func(t *testing.T, n *Node, _ member.NodeID) {
			for _, ring := range replacement(t, seal.DevRing("hearsaytest")) {
				setRing(t, ring, n)
			}
		},
	} {
		for delay, isOver := latency/2, false; !isOver; delay += 2 * latency {
			synctest.Test(t, func(t *testing.T) {
				c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Latency: latency})
				n, peer := c.Node(0), c.Node(1).Self().ID
				listenOn(t, c.Node(1), "api")
				dialed := make(chan net.Conn, 1)
				go func() {
					conn, _ := n.Dial(t.Context(), peer, "api")
					dialed <- conn
				}()
				synctest.Sleep(delay)
				isOver = len(dialed) > 0
				shutOut(t, n, peer)
				if conn := <-dialed; conn != nil && errorOf(io.WriteString(conn, "secret")) == nil {
					t.Errorf("with the %s after %v, a Write succeeds", name, delay)
				}
			})
		}
	}
}

func TestAConnectionOutlastsAPeerThatGetsTheNewKeyLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		near, far := connectNodes(t, c.Node(0), c.Node(1))
		rings := replacement(t, seal.DevRing("hearsaytest"))
		for _, ring := range rings {
			setRing(t, ring, c.Node(0))
		}
		time.Sleep(500 * time.Millisecond)
		setRing(t, rings[0], c.Node(1)) // its primary key stays, so it starts no handshake itself
		carries(t, near, far, "held")
	})
}

func TestANodeDialsAMemberThatLacksItsPrimaryKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		for _, ring := range replacement(t, seal.DevRing("hearsaytest"))[:2] {
			setRing(t, ring, c.Node(0))
		}
		near, far := connectNodes(t, c.Node(0), c.Node(1))
		carries(t, near, far, "with the old key")
	})
}

func TestWhatAWriteHasCountedArrivesAlthoughItsDeadlineHasPassed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		near, far := connectNodes(t, c.Node(0), c.Node(1))
		mustSucceed(t, near.SetWriteDeadline(time.Now().Add(time.Second)))
		chunk, written := make([]byte, 100_000), 0
		for err := error(nil); err == nil; {
			var n int
			n, err = near.Write(chunk)
			written += n
			if err != nil && n == len(chunk) {
				t.Errorf("a whole write returns %v", err)
			}
		}
		mustSucceed(t, far.SetReadDeadline(time.Now().Add(time.Minute)))
		if n, _ := io.Copy(io.Discard, far); int(n) != written {
			t.Errorf("%d bytes were written, and %d have arrived", written, n)
		}
	})
}

func TestANewDeadlineReachesAWriteThatWaitsForAnEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		near, _ := connectNodes(t, c.Node(0), c.Node(1))
		mustSucceed(t, near.SetWriteDeadline(time.Now().Add(time.Second)))
		_, _ = near.Write(make([]byte, 5<<20)) // its rest waits for the reader
		mustSucceed(t, near.SetWriteDeadline(time.Now().Add(time.Minute)))
		time.AfterFunc(time.Second, func() { _ = near.SetWriteDeadline(time.Now()) })
		began := time.Now()
		if _, err := near.Write([]byte{1}); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != time.Second {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

// tappedStreams shows a test what happens to the streams that it dials.
type tappedStreams struct {
	transport.Transport
	afterRead atomic.Pointer[func()]
	isClosed  atomic.Bool
}

func (s *tappedStreams) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := s.Transport.Dial(ctx, to)
	return tappedStream{conn, s}, err
}

type tappedStream struct {
	net.Conn
	tap *tappedStreams
}

func (s tappedStream) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if f := s.tap.afterRead.Swap(nil); f != nil {
		(*f)()
	}
	return n, err
}

func (s tappedStream) Close() error {
	s.tap.isClosed.Store(true)
	return s.Conn.Close()
}

// connectTapped returns the two ends of a node's connection to itself, and the tap of the first.
func connectTapped(t *testing.T) (near, far net.Conn, tap *tappedStreams) {
	t.Helper()
	place, err := mem.NewNetwork(mem.Options{}).Listen(addrOf(1))
	mustSucceed(t, err)
	tap = &tappedStreams{Transport: place}
	n := loopback(t, 1, func(c *Config) { c.Transport, c.Advertise = tap, "" })
	near, far = connectNodes(t, n, n)
	return near, far, tap
}

func TestAReadKeepsTheBytesThatArriveAsItsConnectionEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far, tap := connectTapped(t)
		tap.afterRead.Store(new(func() { _ = near.Close() }))
		go func() { _, _ = io.WriteString(far, "last words") }() // the stream has no buffer
		if got, err := io.ReadAll(near); string(got) != "last words" || !errors.Is(err, net.ErrClosed) {
			t.Errorf("got %q and %v", got, err)
		}
	})
}

// A system resets a closed socket at which bytes arrive, and drops what it has not delivered yet.
func TestASocketStaysOpenUntilThePeerHasClosedItsEndToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far, tap := connectTapped(t)
		mustSucceed(t, near.Close(), errorOf(io.ReadAll(far)))
		synctest.Sleep(time.Hour)
		wasClosed := tap.isClosed.Load()
		mustSucceed(t, far.Close())
		synctest.Sleep(time.Second)
		if wasClosed || !tap.isClosed.Load() {
			t.Errorf("the socket is closed before the peer's: %t, and afterwards: %t", wasClosed, tap.isClosed.Load())
		}
	})
}

func TestASlowReaderSeesTheOrderlyEndOfAPeerWithoutKeysThatHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Config: withoutKeys})
		near, far := connectNodes(t, c.Node(0), c.Node(1))
		mustSucceed(t, errorOf(io.WriteString(far, "all")), far.Close(), c.Stop(1))
		time.Sleep(time.Minute)
		if got, err := io.ReadAll(near); string(got) != "all" || err != nil {
			t.Errorf("got %q and %v", got, err)
		}
	})
}
