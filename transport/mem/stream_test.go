package mem_test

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

	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// cuttable is a stream with a latency of 10 ms, on a network that can be cut.
type cuttable struct {
	isCut     atomic.Bool
	a, b      *mem.Transport
	near, far net.Conn
}

func newCuttable(t *testing.T) *cuttable {
	c := new(cuttable)
	network := mem.NewNetwork(mem.Options{
		Latency: func(_, _ netip.AddrPort) time.Duration { return 10 * time.Millisecond },
		Cut:     func(_, _ netip.AddrPort) bool { return c.isCut.Load() },
	})
	var errs [4]error
	c.a, errs[0] = network.Listen(netip.MustParseAddrPort("10.0.0.1:1"))
	c.b, errs[1] = network.Listen(netip.MustParseAddrPort("10.0.0.2:1"))
	c.near, errs[2] = c.a.Dial(t.Context(), c.b.Addr())
	c.far, errs[3] = c.b.Accept()
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestAStreamDeliversItsBytesAfterTheLatencyOrTheCut(t *testing.T) {
	for cut, want := range map[time.Duration]time.Duration{0: 10 * time.Millisecond, time.Minute: time.Minute + 10*time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c, began := newCuttable(t), time.Now()
			c.isCut.Store(true)
			time.AfterFunc(cut, func() { c.isCut.Store(false) })
			_, errA := io.WriteString(c.near, "a")
			_, errB := io.WriteString(c.near, "b")
			errClose := c.near.Close()
			got, errRead := io.ReadAll(c.far)
			if err := errors.Join(errA, errB, errClose, errRead); err != nil || string(got) != "ab" || time.Since(began) != want {
				t.Errorf("got %q after %v, want %v; error %v", got, time.Since(began), want, err)
			}
			if _, err := io.WriteString(c.far, "c"); err == nil {
				t.Error("a write to a closed peer has succeeded")
			}
		})
	}
}

func TestNothingPassesACut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCuttable(t)
		c.isCut.Store(true)
		if err := errors.Join(c.near.SetDeadline(time.Now().Add(time.Second)), c.a.Send(c.b.Addr(), []byte("lost"))); err != nil {
			t.Fatal(err)
		}
		var err error
		for err == nil {
			_, err = c.near.Write(make([]byte, 100_000))
		}
		if _, errRead := c.near.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) || !errors.Is(errRead, os.ErrDeadlineExceeded) {
			t.Errorf("write: %v, read: %v", err, errRead)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.a.Dial(ctx, c.b.Addr()); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("dial: %v", err)
		}
		time.AfterFunc(time.Second, func() { _ = c.b.Close() })
		if _, _, err := c.b.Receive(make([]byte, 10)); !errors.Is(err, net.ErrClosed) {
			t.Errorf("receive: %v", err)
		}
	})
}
