package trial

import (
	"context"
	crand "crypto/rand"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// brief is the patience of trials that wait for something that never comes.
const brief = 500 * time.Millisecond

func newRing(t *testing.T) *seal.Ring {
	t.Helper()
	ring, err := seal.NewRing(crand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

// node starts a node with the settings of c.
func node(t *testing.T, c Config) *hearsay.Node {
	t.Helper()
	n, err := hearsay.Start(t.Context(), hearsay.Config{
		Name: "a", Bind: "127.0.0.1:0", Ring: c.Ring, Insecure: c.Insecure, StreamOnly: c.StreamOnly, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

// server handles each TCP connection to the address that it returns. UDP is not answered there.
func server(t *testing.T, handle func(net.Conn)) netip.AddrPort {
	t.Helper()
	l, err := net.Listen("tcp", ports.Addr(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				handle(conn)
			}()
		}
	}()
	return netip.MustParseAddrPort(l.Addr().String())
}

func TestANodeAnswersAndIsLeftAsItWas(t *testing.T) {
	ring := newRing(t)
	for name, c := range map[string]Config{
		"encrypted":   {Ring: ring},
		"insecure":    {Ring: ring, Insecure: true},
		"stream only": {Ring: ring, StreamOnly: true},
		"from an IP":  {Ring: ring, From: netip.MustParseAddr("127.0.0.1")},
	} {
		t.Run(name, func(t *testing.T) {
			n := node(t, c)
			self := n.Self()
			r := c.Try(t.Context(), self.Addr, self.ID)
			if r.UDP != "" || r.TCP != "" || r.Peer != (Peer{self.ID, "a", self.Addr}) || r.HasClock == c.StreamOnly {
				t.Errorf("result: %+v", r)
			}
			if members := n.Members(); len(members) != 1 {
				t.Errorf("members: %+v", members)
			}
			for _, d := range n.Stats().Drops {
				if d.Count > 0 {
					t.Errorf("the node has dropped %+v", d)
				}
			}
		})
	}
}

// The ack to a stranger carries the node's metadata if there is room, and must still fit into a datagram.
func TestUDPWorksWithMetadataOfAnySize(t *testing.T) {
	c := Config{Ring: newRing(t), Patience: Patience}
	n := node(t, c)
	for size := 600; size < wire.DatagramMax; size += 8 {
		if err := n.SetMeta(t.Context(), "k", make([]byte, size)); err != nil {
			t.Fatal(err)
		}
		if a := (&trial{Config: c, addr: n.Self().Addr}).datagrams(t.Context()); a.fault != "" {
			t.Fatalf("with %d bytes of metadata, UDP is %s", size, a.fault)
		}
	}
}

func TestFaultsAreToldApart(t *testing.T) {
	testsize.Slow(t)
	ring := newRing(t)
	key, err := seal.NewKey(crand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	read := func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }
	for _, c := range []struct {
		addr netip.AddrPort
		want Fault
	}{
		{netip.MustParseAddrPort(ports.Addr(t)), Refused},
		{server(t, func(net.Conn) {}), Closed},
		{server(t, read), Stalled},
		{server(t, func(c net.Conn) { _, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n"); read(c) }), OtherProtocol},
		{node(t, Config{Ring: newRing(t)}).Self().Addr, OtherCluster},
		{node(t, Config{Ring: seal.RingOf(ring.Cluster(), key)}).Self().Addr, OtherKey},
	} {
		t.Run(string(c.want), func(t *testing.T) {
			tr := &trial{Config: Config{Ring: ring, Patience: Patience}, addr: c.addr}
			if c.want == Stalled {
				tr.Patience = brief
			}
			if got := tr.streams(t.Context()); got.fault != c.want {
				t.Errorf("%+v", got)
			}
		})
	}
}

func TestAProxyForTCPAloneDropsUDP(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	c := Config{Ring: newRing(t)}
	self := node(t, c).Self()
	proxy := server(t, func(in net.Conn) {
		out, err := net.Dial("tcp", self.Addr.String())
		if err != nil {
			return
		}
		defer out.Close()
		go func() { _, _ = io.Copy(in, out) }()
		_, _ = io.Copy(out, in)
	})
	if r := c.Try(t.Context(), proxy, member.NodeID{}); r.UDP != Dropped || r.TCP != "" || r.Peer.Addr != self.Addr || r.HasClock {
		t.Errorf("result: %+v", r)
	}
}

func TestConnectionsOfOneTrialEachGetTheirAnswer(t *testing.T) {
	c := Config{Ring: newRing(t), Patience: Patience}
	tr := &trial{Config: c, addr: node(t, c).Self().Addr}
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			if a := tr.stream(t.Context(), 0); a.fault != "" {
				t.Errorf("%+v", a)
			}
		})
	}
	all.Wait()
}

func TestAnotherNodeAtTheAddressIsNamed(t *testing.T) {
	c := Config{Ring: newRing(t)}
	r := c.Try(t.Context(), node(t, c).Self().Addr, member.NodeID{1})
	if r.UDP != OtherNode || r.TCP != OtherNode || r.Peer.Name != "a" || r.HasClock {
		t.Errorf("result: %+v", r)
	}
}

func TestAnInterruptedTrialBlamesNoPath(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	addr := server(t, func(net.Conn) { cancel() })
	if r := (Config{Ring: newRing(t)}).Try(ctx, addr, member.NodeID{}); r.UDP != Untried || r.TCP != Untried {
		t.Errorf("result: %+v", r)
	}
}

func TestASlowRoundTripMakesNoClockWrong(t *testing.T) {
	sent := time.Unix(1000, 0)
	for shows, want := range map[int]int{-4: -4, 0: 0, 3: 0, 5: 2} {
		udp := attempt{sent: sent, reply: reply{arrived: sent.Add(3 * time.Second), clock: sent.Add(time.Duration(shows) * time.Second)}}
		if r := resultOf(udp, attempt{}); !r.HasClock || r.ClockAhead != time.Duration(want)*time.Second {
			t.Errorf("a clock that shows %d: %+v", shows, r)
		}
	}
}

func TestOnlyAQuickAnswerToSmallPacketsBlamesTheSize(t *testing.T) {
	stalled := attempt{fault: Stalled}
	for _, c := range []struct {
		attempts []attempt
		want     attempt
	}{
		{[]attempt{{limit: 1000, quick: true}, {limit: 1280}, {limit: 1400, fault: Stalled}, stalled}, attempt{fault: TooLarge, limit: 1280}},
		{[]attempt{{limit: 1000}, {limit: 1400}, stalled}, stalled},
		{[]attempt{{limit: 1000, quick: true, fault: Closed}, stalled}, stalled},
		{[]attempt{{limit: 1000, quick: true}, {fault: Dropped}}, attempt{fault: Dropped}},
	} {
		if got := verdict(c.attempts); got != c.want {
			t.Errorf("%+v: %+v", c.attempts, got)
		}
	}
}
