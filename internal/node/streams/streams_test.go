package streams

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/node/drops"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

var ring = seal.DevRing("test")

func identity(i int) *seal.Identity { return seal.IdentityFromSeed([32]byte{byte(i), 1}) }

func addrOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7946)
}

func proofOf(t *testing.T, i int) *seal.Streams {
	t.Helper()
	proof, err := seal.NewStreams(seal.StreamConfig{Identity: identity(i), Ring: ring})
	if err != nil {
		t.Fatal(err)
	}
	return proof
}

// start returns the pool of host 1, whose frames are not read, and the transport of host 9.
func start(t *testing.T) (*Pool, *mem.Transport) {
	t.Helper()
	network := mem.NewNetwork(mem.Options{})
	own, err := network.Listen(addrOf(1))
	if err != nil {
		t.Fatal(err)
	}
	other, err := network.Listen(addrOf(9))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	frames := make(chan Frame)
	pool := New(Config{
		ID: identity(1).ID(), Transport: own, Proof: proofOf(t, 1), Drops: drops.NewCounter(), Log: slog.New(slog.DiscardHandler),
		Frames: frames, Unreachable: func(netip.AddrPort, error) {}, Context: ctx, Running: &running,
	})
	running.Go(func() { _ = pool.Accept() })
	t.Cleanup(func() {
		cancel()
		own.Close()
		other.Close()
		pool.Close()
		running.Wait()
	})
	return pool, other
}

// dial opens a stream from host 9 by hand.
func dial(t *testing.T, from *mem.Transport) *seal.Conn {
	t.Helper()
	raw, err := from.Dial(t.Context(), addrOf(1))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := proofOf(t, 9).Client(t.Context(), raw, identity(1).ID())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raw.Close() })
	return conn
}

func (s *Pool) dropped(r drops.Reason) int { return int(s.cfg.Drops.Of(r).Load()) }

func TestAFrameOfImpossibleLengthEndsTheStream(t *testing.T) {
	for name, length := range map[string]uint32{"empty": 0, "too long": wire.FrameMax + 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pool, other := start(t)
				conn := dial(t, other)
				if _, err := conn.Write(binary.BigEndian.AppendUint32(nil, length)); err != nil {
					t.Fatal(err)
				}
				if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
					t.Errorf("Read = %v, want the end", err)
				}
				if got := pool.dropped(drops.Frame); got != 1 {
					t.Errorf("bad_frame = %d, want 1", got)
				}
			})
		})
	}
}

func TestAFrameKeepsItsPayloadUntilItIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, other := start(t)
		frames := make(chan Frame, 1)
		pool.cfg.Frames = frames
		conn := dial(t, other)
		pass := func(payload []byte) Frame {
			if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)); err != nil {
				t.Fatal(err)
			}
			return <-frames
		}
		for _, size := range []int{1, wire.FrameTarget, len(frameBuffer{}), len(frameBuffer{}) + 1} {
			released := pass(bytes.Repeat([]byte{1}, size))
			part := released.Payload
			released.Release()
			released.Release() // must not give its buffer to two frames
			if bytes.Contains(part, []byte{1}) {
				t.Errorf("%d bytes: a released payload can still be read", size)
			}
			a, b := bytes.Repeat([]byte{2}, size), bytes.Repeat([]byte{3}, size)
			if first, second := pass(a), pass(b); !bytes.Equal(first.Payload, a) || !bytes.Equal(second.Payload, b) {
				t.Errorf("%d bytes: a payload has changed before its release", size)
			}
		}
	})
}

func TestOnePeerHasFewStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, other := start(t)
		for range peerMax + 3 {
			dial(t, other)
			time.Sleep(time.Millisecond)
		}
		synctest.Wait()
		if got := pool.Stats().Open; got != peerMax {
			t.Errorf("%d streams of one peer, want %d", got, peerMax)
		}
		if got := pool.dropped(drops.StreamLimit); got != 3 {
			t.Errorf("stream_limit = %d, want 3", got)
		}
	})
}

func TestAStreamThatWaitsForAReplyStaysOpen(t *testing.T) {
	now := time.Now()
	for rest, want := range map[time.Duration][2]bool{
		0:           {false, false},
		evictIdle:   {true, false},
		idleDialled: {true, true},
	} {
		l := &link{conn: new(seal.Conn), used: now.Add(-rest)}
		replied := l.canClose(now)
		l.unanswered = true
		if got := [2]bool{replied, l.canClose(now)}; got != want {
			t.Errorf("after %v, canClose with and without a reply = %v, want %v", rest, got, want)
		}
	}
}

func TestFramesForTheUnreachableAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, _ := start(t)
		for i := range 3 {
			pool.Send(identity(8).ID(), addrOf(8), fmt.Append(nil, i), nil)
		}
		synctest.Sleep(time.Second)
		if got := pool.dropped(drops.StreamDial); got != 3 {
			t.Errorf("stream_unreachable = %d, want 3", got)
		}
		if got := pool.queued; got != 0 {
			t.Errorf("%d bytes are queued for an unreachable peer", got)
		}
	})
}

func TestTooMuchForOnePeerIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pool, other := start(t)
		conn := dial(t, other)
		synctest.Wait()
		payload := make([]byte, wire.FrameMax)
		const count = controlQueueMax/wire.FrameMax + 5
		for range count {
			pool.Send(identity(9).ID(), addrOf(9), payload, nil)
			synctest.Wait() // the writer takes the first frame and waits with it
		}
		queueFull := pool.dropped(drops.StreamQueue)
		if queueFull == 0 || queueFull >= count {
			t.Errorf("stream_queue_full = %d of %d", queueFull, count)
		}
		synctest.Sleep(idleAccepted + time.Second) // nothing moves
		if lost := pool.dropped(drops.StreamLost); lost+queueFull != count {
			t.Errorf("%d lost and %d refused of %d", lost, queueFull, count)
		}
		if _, err := conn.Read(make([]byte, 1)); errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		pool.mu.Lock()
		defer pool.mu.Unlock()
		if pool.queued != 0 || len(pool.links) != 0 || pool.inbound != 0 {
			t.Errorf("%d bytes, %d links, %d inbound are left", pool.queued, len(pool.links), pool.inbound)
		}
	})
}

func TestAKnockFindsAProxyThatHangsUp(t *testing.T) {
	for _, hangsUp := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			pool, other := start(t)
			failed := false
			pool.cfg.Unreachable = func(netip.AddrPort, error) { failed = true }
			pool.Knock(addrOf(9))
			conn, err := other.Accept()
			if err != nil {
				t.Fatal(err)
			}
			if !hangsUp {
				_, _ = io.Copy(io.Discard, conn) // until the knock ends
			}
			_ = conn.Close()
			synctest.Wait()
			if failed != hangsUp {
				t.Errorf("the other end hangs up: %v; the knock has failed: %v", hangsUp, failed)
			}
		})
	}
}
