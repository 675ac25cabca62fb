package driver

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
)

// wires is a transport whose datagrams are delivered by the test.
type wires struct {
	addr  netip.AddrPort
	queue [][]byte // sent, not delivered
	spare [][]byte
}

func (w *wires) Addr() netip.AddrPort { return w.addr }

func (w *wires) Send(_ netip.AddrPort, packet []byte) error {
	var b []byte
	if n := len(w.spare); n > 0 {
		b, w.spare = w.spare[n-1], w.spare[:n-1]
	}
	w.queue = append(w.queue, append(b[:0], packet...))
	return nil
}

func (w *wires) Receive([]byte) (int, netip.AddrPort, error) { panic("delivered by hand") }
func (w *wires) Accept() (net.Conn, error)                   { panic("no streams here") }
func (w *wires) Close() error                                { return nil }

func (w *wires) Dial(context.Context, netip.AddrPort) (net.Conn, error) {
	return nil, net.ErrClosed
}

// pair is two nodes whose goroutines do not run. The test acts as their loop,
// reader and clock, so it measures only their code.
type pair struct {
	nodes   [2]*Driver
	wires   [2]*wires
	packets int
}

func newPair(t testing.TB) *pair {
	p := new(pair)
	for i := range p.nodes {
		p.wires[i] = &wires{addr: addrOf(i + 1)}
		n, err := New(t.Context(), config(i+1, p.wires[i]))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			n.cancel()
			n.loop.timer.Stop()
		})
		p.nodes[i] = n
	}
	a, b := p.nodes[0], p.nodes[1]
	a.loop.Step(&core.Seeds{Addrs: []netip.AddrPort{b.Members().Self().Addr}})
	for range 60 { // the seeds are called within two heal periods
		p.second()
	}
	if len(a.Members().Members()) != 2 || len(b.Members().Members()) != 2 {
		t.Fatalf("%d and %d members", len(a.Members().Members()), len(b.Members().Members()))
	}
	return p
}

// second lets one second pass: each node probes the other.
func (p *pair) second() {
	for range 4 {
		for _, n := range p.nodes {
			n.base = n.base.Add(-time.Second / 4)
			n.loop.tick()
			n.loop.flush()
		}
		for p.deliver() {
		}
	}
}

// deliver carries what was sent and reports whether there was any.
func (p *pair) deliver() bool {
	some := false
	for i, w := range p.wires {
		to := p.nodes[1-i]
		for _, packet := range w.queue {
			p.packets++
			some = true
			to.open(w.addr, packet)
			to.loop.drain(to.Now().Add(drainTime))
			to.loop.flush()
			w.spare = append(w.spare, packet)
		}
		w.queue = w.queue[:0]
	}
	return some
}

// The clock is fixed: the time of day says when a node tests its streams, and after that this pair, which has
// none, is not idle.
func TestAnIdleNodeAllocatesNextToNothing(t *testing.T) {
	synctest.Test(t, measureIdlePair)
}

func measureIdlePair(t *testing.T) {
	p := newPair(t)
	for range 100 {
		p.second()
	}
	before := p.packets
	const runs = 200
	perSecond := testing.AllocsPerRun(runs, p.second)
	perPacket := perSecond * (runs + 1) / float64(p.packets-before)
	if perPacket > 1 {
		t.Errorf("%.2f allocations per packet, want at most 1", perPacket)
	}
}

// BenchmarkNodePingPong is a second of two idle nodes: two pings and two acks,
// each sealed, opened and handled, with all that the drivers do around them.
func BenchmarkNodePingPong(b *testing.B) {
	p := newPair(b)
	for range 100 {
		p.second()
	}
	before := p.packets
	b.ReportAllocs()
	for b.Loop() {
		p.second()
	}
	b.ReportMetric(float64(p.packets-before)/float64(b.N), "packets/op")
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(p.packets-before), "ns/packet")
}

// resolvesTo gives every name the same address.
type resolvesTo struct {
	resolve.Resolver
	addr netip.AddrPort
}

func (r resolvesTo) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return []netip.Addr{r.addr.Addr()}, nil
}

// A program may drain its work between Leave and Close. The test acts as the loop, since a real one that
// spins would stop virtual time.
func TestANodeThatHasLeftRestsAndKeepsItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := config(1, &wires{addr: addrOf(1)})
		cfg.Advertise, cfg.Resolver = "node.test", resolvesTo{addr: addrOf(1)}
		d, err := New(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer d.cancel()
		l := d.loop
		l.leave(false, nil)
		l.place.rule.Resolver = resolvesTo{addr: addrOf(2)}
		for range 3 * l.place.rule.Interval() / time.Second {
			time.Sleep(time.Second)
			l.drain(l.Now().Add(drainTime))
			l.tick()
			if l.flush(); l.armed <= l.Now() {
				t.Fatalf("at %v the loop is due at %v", l.Now(), l.armed)
			}
		}
		if l.place.addr != addrOf(1) {
			t.Errorf("the node has moved to %v", l.place.addr)
		}
	})
}
