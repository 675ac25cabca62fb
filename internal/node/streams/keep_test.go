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
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/frontend/reuse"
	"github.com/hearsay-gossip/hearsay/internal/node/drops"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// host is a pool whose dialled connections can be made slow, or lose all that it writes.
type host struct {
	transport.Transport
	pool     *Pool
	ctx      context.Context
	frames   chan Frame
	progress atomic.Int64
	perKB    atomic.Int64 // a duration
	dials    atomic.Int64
	broken   atomic.Int64 // the connections up to this number
}

func hosts(t *testing.T, count int) (all []*host) {
	t.Helper()
	network := mem.NewNetwork(mem.Options{})
	for i := range count {
		own, err := network.Listen(addrOf(i))
		if err != nil {
			t.Fatal(err)
		}
		var running sync.WaitGroup
		h := &host{Transport: own, ctx: t.Context(), frames: make(chan Frame, 256)}
		h.pool = New(Config{
			ID: identity(i).ID(), Transport: h, Proof: proofOf(t, i), Drops: drops.NewCounter(), Log: slog.New(slog.DiscardHandler),
			Frames: h.frames, Unreachable: func(netip.AddrPort, error) {}, Context: h.ctx, Running: &running,
			Progress: func(member.NodeID, netip.AddrPort) { h.progress.Add(1) },
		})
		running.Go(func() { _ = h.pool.Accept() })
		t.Cleanup(func() {
			own.Close()
			h.pool.Close()
			running.Wait()
		})
		all = append(all, h)
	}
	return all
}

func (h *host) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := h.Transport.Dial(ctx, to)
	return &hostConn{conn, h, h.dials.Add(1)}, err
}

type hostConn struct {
	net.Conn
	host   *host
	number int64
}

func (c *hostConn) isBroken() bool { return c.number <= c.host.broken.Load() }

func (c *hostConn) Write(b []byte) (int, error) {
	for part := range slices.Chunk(b, 1000) {
		sleep.For(c.host.ctx, time.Duration(c.host.perKB.Load()))
		if c.isBroken() {
			break
		}
		if _, err := c.Conn.Write(part); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func (c *hostConn) Close() error {
	if c.isBroken() {
		return nil
	}
	return c.Conn.Close()
}

func data(size int) []byte { return wire.AppendBody(nil, wire.TypeRelay, make([]byte, size)) }

// send sends a payload to a host, and lets some time pass.
func (h *host) send(to int, payload []byte, then time.Duration) {
	h.pool.Send(identity(to).ID(), addrOf(to), payload, nil)
	synctest.Sleep(then)
}

func (h *host) want(t *testing.T, frames int, opened, open uint64) {
	t.Helper()
	if s := h.pool.Stats(); len(h.frames) != frames || s.Opened != opened || s.Open != open {
		t.Fatalf("%d frames on %d streams, of which %d are open; want %d, %d and %d", len(h.frames), s.Opened, s.Open, frames, opened, open)
	}
}

func TestAFrameMayTakeMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].send(1, data(1), time.Second)
		h[0].perKB.Store(int64(time.Second))
		h[0].send(1, data(200_000), time.Minute)
		h[0].perKB.Store(int64(10 * time.Second)) // as if segments were lost
		time.Sleep(time.Minute)
		h[0].perKB.Store(int64(time.Second))
		time.Sleep(3 * time.Minute)
		h[1].want(t, 2, 1, 0)
		if sender, receiver := h[0].progress.Load(), h[1].progress.Load(); sender < 190 || sender != receiver {
			t.Errorf("%d reports at the sender, %d at the receiver", sender, receiver)
		}
	})
}

func TestOnlyProbesOvertakeASlowFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].perKB.Store(int64(100 * time.Millisecond))
		h[0].send(1, data(200_000), 5*time.Second)
		h[1].pool.SendWith(identity(0).ID(), addrOf(0), wire.Append(nil, &wire.Ping{}), nil, Options{Fresh: true})
		<-h[0].frames
		h[0].send(1, wire.Append(nil, &wire.Flow{Stage: wire.FlowSent}), 0)
		h[0].send(1, wire.Append(nil, &wire.Ack{}), 0)
		for _, want := range []wire.Type{wire.TypeAck, wire.TypeRelay, wire.TypeFlow} {
			if got, _, _, _ := wire.Next((<-h[1].frames).Payload); got != want {
				t.Errorf("%v has arrived in place of %v", got, want)
			}
		}
	})
}

func TestAFrameWithoutProgressEndsItsStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].send(1, data(1), 10*time.Second)
		h[0].send(1, data(1), time.Second) // so it is kept
		h[0].perKB.Store(int64(time.Second))
		h[0].send(1, data(200_000), 10*time.Second)
		h[0].broken.Store(2)
		time.Sleep(stallMax + time.Second)
		h[1].want(t, 2, 2, 0)
	})
}

func TestASlowHandshakeEarnsNoTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, other := start(t)
		conn, err := other.Dial(t.Context(), addrOf(1))
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		for _, err = conn.Write([]byte{22, 3, 1, 1, 0}); err == nil; _, err = conn.Write([]byte{0}) { // a record of TLS with 256 bytes
			time.Sleep(300 * time.Millisecond)
		}
		if took := time.Since(began).Round(time.Second); took != seal.HandshakeTimeout {
			t.Errorf("the connection has lasted %v", took)
		}
	})
}

func TestAStreamThatWasNeededAgainIsKept(t *testing.T) {
	for _, pause := range []time.Duration{4 * time.Second, 20 * time.Second, 4 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			h := hosts(t, 2)
			h[0].send(1, data(2000), pause)
			h[1].want(t, 1, 1, 0)
			for range 5 {
				h[0].send(1, data(2000), pause)
			}
			h[1].want(t, 6, 2, 1)
			h[1].send(0, data(2000), reuse.After(pause)+idleDialled)
			h[0].want(t, 1, 2, 0)
			h[1].want(t, 6, 2, 0)
		})
	}
}

func TestAntiEntropyKeepsNoStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		for range 3 {
			h[0].send(1, wire.Append(nil, &wire.Vector{}), 4*time.Second)
		}
		h[1].want(t, 3, 3, 0)
	})
}

func TestAKeptStreamThatHasBrokenLosesNoFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].send(1, data(0), 10*time.Second)
		h[0].send(1, data(1), 10*time.Second)
		h[0].broken.Store(2)
		h[0].send(1, data(2), 0)
		h[0].send(1, data(3), wakeMin)
		h[1].want(t, 4, 3, 2)
		for i := range 4 {
			if f := <-h[1].frames; !bytes.Equal(f.Payload, data(i)) {
				t.Errorf("frame %d is %x", i, f.Payload)
			}
		}
		time.Sleep(reuse.KeepMax)
		h[1].want(t, 0, 3, 0)
	})
}

// Releases 0.5 and 0.6 skip the signal.
func TestNoStreamIsKeptWithoutThePeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, other := start(t)
		for range 3 {
			began := time.Now()
			pool.Send(identity(9).ID(), addrOf(9), data(1), nil)
			raw, err := other.Accept()
			if err != nil {
				t.Fatal(err)
			}
			conn, err := proofOf(t, 9).Server(t.Context(), raw)
			if err != nil {
				t.Fatal(err)
			}
			if got, _ := io.ReadAll(conn); !bytes.HasSuffix(got, data(1)) || time.Since(began) != idleDialled {
				t.Errorf("the stream has ended after %v with %x", time.Since(began), got)
			}
		}
	})
}

func TestKeptStreamsAreBoundedAtBothEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const peers = reuse.KeptMax + 2
		h := hosts(t, 1+peers)
		for range 2 {
			for i := 1; i <= peers; i += 2 {
				h[0].send(i, data(1), 0)
				h[i+1].send(0, data(1), 0)
			}
			time.Sleep(10 * time.Second)
		}
		h[0].want(t, peers, 2*peers, reuse.KeptMax)
		time.Sleep(time.Minute)
		h[0].want(t, peers, 2*peers, 0)
		h[0].send(1, data(1), 10*time.Second)
		h[0].want(t, peers, 2*peers+1, 1)
	})
}

func TestAntiEntropyProlongsNoKeptStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].send(1, data(1), 10*time.Second)
		h[0].send(1, data(1), 10*time.Second)
		h[0].send(1, wire.Append(nil, &wire.Vector{}), 20*time.Second)
		h[0].send(1, wire.Append(nil, &wire.Vector{}), 20*time.Second)
		h[1].want(t, 4, 2, 0)
	})
}

func TestADiallerOutwaitsItsPeerAfterALargeFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].send(1, data(2*chunkSize), idleAccepted-time.Second)
		h[0].want(t, 0, 1, 1)
		time.Sleep(2 * time.Second)
		h[0].want(t, 0, 1, 0)
	})
}

func TestAStreamThatOutlivesALargeFrameIsNotUsedAgain(t *testing.T) {
	for _, pause := range []time.Duration{idleAccepted - time.Second, idleAccepted + time.Second} {
		synctest.Test(t, func(t *testing.T) {
			h := hosts(t, 2)
			h[0].send(1, data(2*chunkSize), pause)
			h[0].send(1, wire.Append(nil, &wire.Vector{}), time.Minute)
			h[1].want(t, 2, 2, 0)
		})
	}
}

func TestAStreamThatBreaksAfterALargeFrameTakesNoPlaceOfAKeptOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].send(1, data(2*chunkSize), idleAccepted-time.Second)
		h[0].broken.Store(1)
		h[0].send(1, wire.Append(nil, &wire.Vector{}), time.Hour)
		h[1].want(t, 2, 2, 0)
		if n := h[0].pool.reserved; n != 0 {
			t.Errorf("%d places are taken", n)
		}
	})
}

func TestChunksKeepAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, chunk := hosts(t, 2), data(wire.ChunkSize)
		for range 4 {
			h[0].pool.Send(identity(1).ID(), addrOf(1), chunk[:50], chunk[50:])
			time.Sleep(10 * time.Second)
		}
		h[1].want(t, 4, 2, 1)
	})
}

// A large broadcast makes all members write at once.
func TestAPeerLosesNothingOnAStreamThatOutlivesALargeFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].send(1, data(2*chunkSize), idleAccepted-time.Second)
		h[0].perKB.Store(int64(time.Millisecond)) // so the next handshake takes time
		h[0].send(1, data(1), 0)
		h[1].want(t, 1, 1, 1) // its next frame might be on the wire already
		h[1].send(0, data(1), time.Hour)
		h[0].want(t, 1, 2, 0)
		h[1].want(t, 2, 2, 0)
	})
}

func TestNoJoinOrProbeWaitsOnAStreamThatOutlivesALargeFrame(t *testing.T) {
	for _, to := range []destination{{}, {to: identity(1).ID(), fresh: true}} {
		synctest.Test(t, func(t *testing.T) {
			h := hosts(t, 2)
			var ends atomic.Int64
			h[0].pool.cfg.Unreachable = func(netip.AddrPort, error) { ends.Add(1) }
			h[0].pool.SendWith(to.to, addrOf(1), data(2*chunkSize), nil, Options{Fresh: to.fresh})
			synctest.Wait()
			h[1].send(0, data(1), idleAccepted-time.Second)
			h[0].pool.SendWith(to.to, addrOf(1), data(1), nil, Options{Fresh: to.fresh})
			time.Sleep(2 * time.Second)
			h[1].want(t, 2, 2, 1)
			if ends.Load() != 0 {
				t.Error("the end of the first stream has ended the second join")
			}
		})
	}
}

func TestAPeerThatAnswersATestLateLosesNoFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosts(t, 2)
		h[0].send(1, data(1), 10*time.Second)
		h[0].send(1, data(1), 10*time.Second)
		h[0].perKB.Store(int64(2 * wakeMin))
		h[1].send(0, data(1), time.Millisecond)
		h[0].send(1, data(1), time.Hour)
		h[0].want(t, 1, 3, 0)
		h[1].want(t, 3, 3, 0)
		if n := h[1].pool.reserved; n != 0 {
			t.Errorf("%d places are taken", n)
		}
	})
}
