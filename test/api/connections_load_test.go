package api

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// slowDials delays each dial of a transport.
type slowDials struct {
	transport.Transport
	delay time.Duration
}

func (s slowDials) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	select {
	case <-time.After(s.delay):
		return s.Transport.Dial(ctx, to)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// dialAtOnce lets a node whose dials take some time dial itself many times at once. Both sides close each connection
// immediately. It returns the errors.
func dialAtOnce(t *testing.T, count int, delay time.Duration) []error {
	t.Helper()
	place, err := mem.NewNetwork(mem.Options{}).Listen(addrOf(1))
	mustSucceed(t, err)
	n := loopback(t, 1, func(c *Config) {
		withoutKeys(0, c)
		c.Transport, c.Advertise = slowDials{place, delay}, ""
	})
	listener := listenOn(t, n, "api")
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_ = conn.Close()
		}
	}()
	errs := make([]error, count)
	var dials sync.WaitGroup
	for i := range errs {
		dials.Go(func() {
			var conn net.Conn
			if conn, errs[i] = n.Dial(t.Context(), n.Self().ID, "api"); errs[i] == nil {
				errs[i] = conn.Close()
			}
		})
	}
	dials.Wait()
	return errs
}

func TestADialThatWaitsIsNoConnection(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		for i, err := range dialAtOnce(t, 1500, time.Millisecond) {
			if err != nil {
				t.Fatalf("dial %d: %v", i, err)
			}
		}
	})
}

func TestDialsDoNotPileUpBehindAFirewall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		for i, err := range dialAtOnce(t, 1000, time.Hour) {
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("dial %d: %v", i, err)
			}
		}
		if took := time.Since(began); took > 2*time.Minute+10*time.Second {
			t.Errorf("the last dial has ended after %v", took)
		}
	})
}

func TestOnlyTheAcceptingSideLimitsConnections(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 5, Config: withoutKeys})
		for i := range 5 {
			go acceptAll(listenOn(t, c.Node(i), "api"))
			if got := len(dialUntilRefused(t, c.Node(0), c.Node(i), "api")); got != 1024 {
				t.Errorf("member %d has accepted %d connections", i, got)
			}
		}
	})
}

// narrowStreams dials streams that take a limited number of bytes a second, and counts those that are open.
type narrowStreams struct {
	transport.Transport
	rate atomic.Int64 // zero means no limit, and a negative rate that nothing is taken
	open atomic.Int64
}

func (s *narrowStreams) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := s.Transport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	s.open.Add(1)
	return &narrowStream{Conn: conn, of: s}, nil
}

type narrowStream struct {
	net.Conn
	of     *narrowStreams
	closed sync.Once
}

func (s *narrowStream) Write(b []byte) (written int, err error) {
	if s.of.rate.Load() == 0 {
		return s.Conn.Write(b)
	}
	for written < len(b) && err == nil {
		time.Sleep(time.Second)
		size := min(max(int(s.of.rate.Load()), 0), len(b)-written)
		var n int
		n, err = s.Conn.Write(b[written : written+size])
		written += n
	}
	return written, err
}

func (s *narrowStream) Close() error {
	s.closed.Do(func() { s.of.open.Add(-1) })
	return s.Conn.Close()
}

// narrowNode returns a node that dials narrow streams.
func narrowNode(t *testing.T) (*Node, *narrowStreams) {
	t.Helper()
	place, err := mem.NewNetwork(mem.Options{Cut: func(_, _ netip.AddrPort) bool { return false }}).Listen(addrOf(1))
	mustSucceed(t, err)
	streams := &narrowStreams{Transport: place}
	return loopback(t, 1, func(c *Config) { c.Transport, c.Advertise = streams, "" }), streams
}

// closeWithUnsent closes a connection whose last write has timed out, and returns how many bytes that has counted.
func closeWithUnsent(t *testing.T, conn net.Conn) int {
	t.Helper()
	mustSucceed(t, conn.SetWriteDeadline(time.Now().Add(time.Second/2)))
	written, _ := conn.Write(make([]byte, 1<<20))
	if written == 0 || written == 1<<20 {
		t.Fatalf("the write has counted %d bytes", written)
	}
	mustSucceed(t, conn.Close())
	return written
}

func TestAClosedConnectionSendsItsLastBytesForAsLongAsThePeerReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, streams := narrowNode(t)
		near, far := connectNodes(t, n, n)
		streams.rate.Store(200) // the rest takes eleven minutes
		written := closeWithUnsent(t, near)
		if got, err := io.ReadAll(far); len(got) != written || err != nil {
			t.Errorf("got %d of %d bytes, and %v", len(got), written, err)
		}
	})
}

func TestAClosedConnectionGivesUpAPeerThatReadsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, streams := narrowNode(t)
		near, _ := connectNodes(t, n, n)
		streams.rate.Store(-1)
		closeWithUnsent(t, near)
		synctest.Sleep(5 * time.Minute)
		if streams.open.Load() != 0 {
			t.Error("the socket is still open")
		}
	})
}

// coalescingStreams has streams that, once isOn is set, return two writes in one read, as TCP may.
type coalescingStreams struct {
	transport.Transport
	isOn atomic.Bool
}

func (s *coalescingStreams) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := s.Transport.Dial(ctx, to)
	return coalescingStream{conn, s}, err
}

func (s *coalescingStreams) Accept() (net.Conn, error) {
	conn, err := s.Transport.Accept()
	return coalescingStream{conn, s}, err
}

type coalescingStream struct {
	net.Conn
	of *coalescingStreams
}

func (s coalescingStream) Read(b []byte) (int, error) {
	first, err := s.Conn.Read(b)
	if err != nil || !s.of.isOn.Load() {
		return first, err
	}
	second, err := s.Conn.Read(b[first:])
	return first + second, err
}

// TLS reads ahead, so each side has taken the other's end of TLS from the socket, but has not reported it.
func TestSocketsCloseAlthoughNeitherSideHasReadToTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		place, err := mem.NewNetwork(mem.Options{Cut: func(_, _ netip.AddrPort) bool { return false }}).Listen(addrOf(1))
		mustSucceed(t, err)
		coalescing := &coalescingStreams{Transport: place}
		streams := &narrowStreams{Transport: coalescing}
		n := loopback(t, 1, func(c *Config) { c.Transport, c.Advertise = streams, "" })
		near, far := connectNodes(t, n, n)
		coalescing.isOn.Store(true)
		mustSucceed(t, errorOf(io.WriteString(near, "request\n")), near.(interface{ CloseWrite() error }).CloseWrite())
		synctest.Sleep(time.Second)
		mustSucceed(t, errorOf(io.ReadFull(far, make([]byte, len("request")))), errorOf(io.WriteString(far, "answer\n")), far.Close())
		synctest.Sleep(time.Second)
		mustSucceed(t, errorOf(io.ReadFull(near, make([]byte, len("answer")))), near.Close())
		synctest.Sleep(time.Minute)
		if streams.open.Load() != 0 {
			t.Error("the socket is still open")
		}
	})
}
