package api

import (
	"bytes"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/node/streams"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestStreamsAreSharedAndCloseWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(2)
		if s := nodes[1].Stats(); s.StreamsOpen != 1 || s.StreamsOpened != 1 {
			t.Errorf("after the join: %d of %d streams open", s.StreamsOpen, s.StreamsOpened)
		}
		// Both directions use the stream that the joiner opened.
		for i, n := range nodes {
			if err := n.Meta().Set(t.Context(), "large", bytes.Repeat([]byte{byte(i)}, 60<<10)); err != nil {
				t.Fatal(err)
			}
		}
		v.await("both values", func() bool {
			return len(nodes[0].MetaOf(nodes[1].Self().ID)) == 1 && len(nodes[1].MetaOf(nodes[0].Self().ID)) == 1
		})
		for _, n := range nodes {
			if s := n.Stats(); s.StreamBytesSent < 60<<10 || s.StreamsOpened > 2 {
				t.Errorf("%s sent %d bytes over %d streams", n.Self().Name, s.StreamBytesSent, s.StreamsOpened)
			}
		}
		synctest.Sleep(12 * time.Second)
		for _, n := range nodes {
			if s := n.Stats(); s.StreamsOpen != 0 {
				t.Errorf("%s keeps %d idle streams", n.Self().Name, s.StreamsOpen)
			}
		}
	})
}

// peer returns a stream to a node, opened by hand.
func peer(t *testing.T, v *virtual, place *mem.Transport, i int) *seal.Conn {
	t.Helper()
	proof, err := seal.NewStreams(seal.StreamConfig{Identity: identity(i), Ring: v.ring})
	if err != nil {
		t.Fatal(err)
	}
	raw, err := place.Dial(t.Context(), addrOf(1))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := proof.Client(t.Context(), raw, identity(1).ID())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raw.Close() })
	return conn
}

func listenAt(t *testing.T, v *virtual, i int) *mem.Transport {
	t.Helper()
	place, err := v.network.Listen(addrOf(i))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { place.Close() })
	return place
}

func TestStrangersWhoSayNothingAreWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n, place := v.start(1), listenAt(t, v, 9)
		for range streams.InboundMax {
			conn, err := place.Dial(t.Context(), addrOf(1))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
		}
		late := v.start(2, func(c *Config) { c.Seeds = nil })
		// The first silent stream times out before the join does.
		joined, err := late.Join(t.Context(), addrOf(1).String())
		if joined != 1 || err != nil {
			t.Errorf("Join behind silent strangers = %d, %v", joined, err)
		}
		synctest.Sleep(seal.HandshakeTimeout)
		if got := dropped(t, n, "stream_timeout"); got != streams.InboundMax {
			t.Errorf("stream_timeout = %d, want %d", got, streams.InboundMax)
		}
	})
}

func TestAnIdleStreamMakesRoom(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n, place := v.start(1), listenAt(t, v, 99)
		for i := range streams.InboundMax {
			peer(t, v, place, 100+i)
		}
		late := v.start(2, func(c *Config) { c.Seeds = nil })
		begun := time.Now()
		joined, err := late.Join(t.Context(), addrOf(1).String())
		if took := time.Since(begun); joined != 1 || err != nil || took > time.Second {
			t.Errorf("Join past %d idle streams = %d, %v after %v", streams.InboundMax, joined, err, took)
		}
		if got := n.Stats().StreamsOpen; got != streams.InboundMax {
			t.Errorf("%d streams open, want %d", got, streams.InboundMax)
		}
	})
}

func TestAStreamThatEndsBeforeTheAnswerFailsTheJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		place := listenAt(t, v, 9)
		proof, err := seal.NewStreams(seal.StreamConfig{Identity: identity(9), Ring: v.ring})
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			var raw net.Conn
			if raw, err = place.Accept(); err != nil {
				return
			}
			if _, err = proof.Server(t.Context(), raw); err == nil {
				time.Sleep(time.Second)
				raw.Close()
			}
		}()
		n := v.start(2, func(c *Config) { c.Seeds = nil })
		begun := time.Now()
		if _, joinErr := n.Join(t.Context(), addrOf(9).String()); !errors.Is(joinErr, ErrNoAnswer) {
			t.Errorf("Join = %v, want ErrNoAnswer", joinErr)
		}
		if took := time.Since(begun); took != time.Second+2*time.Millisecond || err != nil {
			t.Errorf("it took %v, %v", took, err)
		}
	})
}

func TestARingIsRotatedWhileTheClusterRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(2)
		old := v.ring.Primary()
		both, err := v.ring.With(seal.Key{7})
		if err != nil {
			t.Fatal(err)
		}
		fresh, err := both.Use(seal.RingOf(v.ring.Cluster(), seal.Key{7}).Primary())
		if err != nil {
			t.Fatal(err)
		}
		alone, err := fresh.Without(old)
		if err != nil {
			t.Fatal(err)
		}
		for _, ring := range []*seal.Ring{both, fresh, alone} {
			for _, n := range nodes {
				if err := n.SetRing(ring); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Minute)
		}
		synctest.Wait()
		for _, n := range nodes {
			if s := n.Stats(); s.Suspicions != 0 || s.Alive != 2 {
				t.Errorf("%s: %d suspicions, %d alive", n.Self().Name, s.Suspicions, s.Alive)
			}
			if err := n.SetRing(nil); err == nil || errors.Is(err, seal.WrongCluster) {
				t.Errorf("SetRing(nil) = %v", err)
			}
			if err := n.SetRing(seal.DevRing("another")); !errors.Is(err, seal.WrongCluster) {
				t.Errorf("SetRing of another cluster = %v", err)
			}
		}
		// A node that was away during the rotation is refused.
		late := v.start(3, func(c *Config) { c.Seeds = nil })
		if _, err := late.Join(t.Context(), addrOf(1).String()); !errors.Is(err, seal.UnknownKey) {
			t.Errorf("Join with the old key = %v", err)
		}
	})
}
