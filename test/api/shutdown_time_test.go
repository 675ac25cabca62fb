package api

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/transport"
)

// slowSockets is a transport whose dialled connections buffer all writes, and send 10 kB in a second.
type slowSockets struct{ transport.Transport }

type slowSocket struct {
	net.Conn
	unsent chan []byte // nil marks the end
	end    func()
}

func (s slowSockets) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := s.Transport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	unsent := make(chan []byte, 10_000)
	go func() {
		defer conn.Close()
		for part := <-unsent; part != nil; part = <-unsent {
			time.Sleep(time.Duration(len(part)) * 100 * time.Microsecond)
			if _, err := conn.Write(part); err != nil {
				return
			}
		}
	}()
	return &slowSocket{Conn: conn, unsent: unsent, end: sync.OnceFunc(func() { unsent <- nil })}, nil
}

func (s *slowSocket) Write(b []byte) (int, error) {
	for part := range slices.Chunk(bytes.Clone(b), 1000) {
		s.unsent <- part
	}
	return len(b), nil
}

func (s *slowSocket) SetDeadline(t time.Time) error { return s.SetReadDeadline(t) }

func (s *slowSocket) CloseWrite() error {
	s.end()
	return nil
}

func (s *slowSocket) Close() error {
	s.end()
	return s.Conn.Close()
}

// Leave waits for the message, and then Close waits for its stream.
func TestShutdownTakesSixSecondsAtMostOnASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		tr, err := v.network.Listen(addrOf(2))
		if err != nil {
			t.Fatal(err)
		}
		lan := func(c *Config) { c.Timing = LAN().Timing }
		v.start(1, lan)
		sender := v.start(2, lan, func(c *Config) { c.Transport = slowSockets{tr} })
		time.Sleep(10 * time.Second)
		if _, err := sender.Broadcast(t.Context(), Message{Topic: "large", Payload: make([]byte, 300_000)}); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if err := sender.Shutdown(t.Context()); !errors.Is(err, ErrUndelivered) {
			t.Errorf("Shutdown = %v, although the message needs 30 s", err)
		}
		if took := time.Since(began); took < 5*time.Second || took > 6*time.Second {
			t.Errorf("Shutdown took %v, want it to wait for the stream, and to end within 6 s", took)
		}
		time.Sleep(time.Second) // the goroutines of the sockets end
	})
}
