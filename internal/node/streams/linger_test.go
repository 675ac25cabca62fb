package streams

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/node/drops"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/transport"
)

// Releases 0.5 and 0.6 close their socket while the system still sends a frame.
func TestASenderThatHasNotAskedGetsNoReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, other := start(t)
		pool.cfg.Progress = func(member.NodeID, netip.AddrPort) {}
		conn := dial(t, other)
		go func() {
			for part := range slices.Chunk(newFrame(data(9000), nil).head[:5000], 1000) {
				_, _ = conn.Write(part)
				time.Sleep(time.Second)
			}
		}()
		if got, _ := io.ReadAll(conn); len(got) > 0 {
			t.Errorf("the sender got %x", got)
		}
	})
}

// buffering is a transport whose connections act as sockets do. Writes return at once, and 10 kB are sent in a second. That
// goes on after Close, until something arrives.
type buffering struct{ transport.Transport }

type socket struct {
	net.Conn
	unsent     chan []byte
	closeWrite func()
}

func (b buffering) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := b.Transport.Dial(ctx, to)
	s := &socket{Conn: conn, unsent: make(chan []byte, 1000)}
	s.closeWrite = sync.OnceFunc(func() { close(s.unsent) })
	go func() {
		for part := range s.unsent {
			time.Sleep(100 * time.Millisecond)
			_, _ = conn.Write(part)
		}
		conn.Close()
	}()
	return s, err
}

func (s *socket) Write(b []byte) (int, error) {
	for part := range slices.Chunk(bytes.Clone(b), 1000) {
		s.unsent <- part
	}
	return len(b), nil
}

func (s *socket) SetDeadline(t time.Time) error { return s.SetReadDeadline(t) }

func (s *socket) CloseWrite() error {
	s.closeWrite()
	return nil
}

func (s *socket) Close() error {
	go func() {
		_, _ = s.Read(make([]byte, 1))
		s.Conn.Close()
	}()
	return s.CloseWrite()
}

func TestAReportResetsNoStreamThatIsClosed(t *testing.T) {
	for name, tt := range map[string]struct {
		size, frames int
		stops        bool
	}{"evicted": {300_000, 1, false}, "stopped": {45_000, 1, true}, "stopped too early": {300_000, 0, true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := hosts(t, 2)
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				var running sync.WaitGroup
				pool := New(Config{
					ID: identity(0).ID(), Transport: buffering{h[0].Transport}, Proof: proofOf(t, 0), Drops: drops.NewCounter(),
					Log: slog.New(slog.DiscardHandler), Progress: func(member.NodeID, netip.AddrPort) {}, Context: ctx, Running: &running,
				})
				pool.Send(identity(1).ID(), addrOf(1), data(tt.size), nil)
				time.Sleep(time.Second)
				closed := time.Now()
				if tt.stops {
					stop()
					pool.Close()
				} else {
					pool.mu.Lock()
					if !pool.evict(true) {
						t.Error("the stream was not evicted")
					}
					pool.mu.Unlock()
				}
				running.Wait()
				if took := time.Since(closed); tt.stops && took > stopLinger+lingerCheck {
					t.Errorf("the stop took %v", took)
				}
				time.Sleep(time.Minute)
				h[1].want(t, tt.frames, 1, 0)
			})
		})
	}
}

func TestAStreamThatWasOpenedForAProofIsClosedInTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		var running sync.WaitGroup
		pool := New(Config{
			ID: identity(0).ID(), Transport: buffering{h[0].Transport}, Proof: proofOf(t, 0), Drops: drops.NewCounter(),
			Log: slog.New(slog.DiscardHandler), Context: t.Context(), Running: &running,
		})
		pool.mu.Lock()
		pool.askProof(&link{peer: identity(1).ID(), addr: addrOf(1), dialled: true})
		pool.mu.Unlock()
		time.Sleep(2 * time.Second)
		pool.Send(identity(1).ID(), addrOf(1), data(2*reportedMin), nil)
		running.Wait()
		time.Sleep(time.Minute)
		h[1].want(t, 1, 1, 0)
		if pool.lingering != 0 {
			t.Error("its socket is still half open")
		}
	})
}
