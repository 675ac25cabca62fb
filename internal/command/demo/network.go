package demo

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/transport"
)

// network is between the transports of one process, and simulates faults. A datagram across a cut
// disappears, as in a real network. A stream is refused, or ends if it is open. All methods are
// safe for concurrent use.
type network struct {
	faults  atomic.Pointer[faults] // never nil, never altered
	dropped atomic.Uint64          // datagrams that met a fault
	link    link

	mu      sync.Mutex // serialises changes of faults with the list of streams
	streams map[*stream]struct{}
}

// faults says which addresses reach each other: those on the same side, unless one of them
// is unplugged. An address that is not listed is on side 0.
type faults struct {
	side      map[netip.AddrPort]int
	unplugged map[netip.AddrPort]bool
	// frozen addresses neither send nor receive until their channel is closed.
	frozen map[netip.AddrPort]chan struct{}
	// loss is the share of datagrams that disappear.
	loss float64
}

func (f *faults) apart(a, b netip.AddrPort) bool {
	return f.unplugged[a] || f.unplugged[b] || f.side[a] != f.side[b]
}

func newNetwork() *network {
	n := &network{streams: make(map[*stream]struct{})}
	n.faults.Store(new(faults))
	return n
}

// cut puts each address on a side, and replaces any earlier cut. When it returns, nothing
// crosses any more, including what was on its way.
func (n *network) cut(side map[netip.AddrPort]int) {
	n.change(func(f *faults) { f.side = maps.Clone(side) })
}

// heal ends the cut. Unplugged nodes stay unplugged.
func (n *network) heal() {
	n.change(func(f *faults) { f.side = nil })
}

// unplug takes an address off the network.
func (n *network) unplug(addr netip.AddrPort) {
	n.change(func(f *faults) { f.unplugged[addr] = true })
}

// plug undoes unplug.
func (n *network) plug(addr netip.AddrPort) {
	n.change(func(f *faults) { delete(f.unplugged, addr) })
}

// freeze stops the node at an address, as if its process was stopped: sending its next packet
// blocks. Its port stays open.
func (n *network) freeze(addr netip.AddrPort) {
	n.change(func(f *faults) {
		if f.frozen[addr] == nil {
			f.frozen[addr] = make(chan struct{})
		}
	})
}

// thaw lets a frozen node go on.
func (n *network) thaw(addr netip.AddrPort) {
	n.change(func(f *faults) {
		if goOn := f.frozen[addr]; goOn != nil {
			close(goOn)
			delete(f.frozen, addr)
		}
	})
}

// lose sets the share of datagrams that disappear. Streams lose nothing: TCP sends again.
func (n *network) lose(share float64) {
	n.change(func(f *faults) { f.loss = share })
}

// change replaces the faults and breaks the streams that are no longer allowed.
func (n *network) change(edit func(*faults)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	old := n.faults.Load()
	next := &faults{side: old.side, loss: old.loss, unplugged: make(map[netip.AddrPort]bool), frozen: make(map[netip.AddrPort]chan struct{})}
	maps.Copy(next.unplugged, old.unplugged)
	maps.Copy(next.frozen, old.frozen)
	edit(next)
	n.faults.Store(next)
	for s := range n.streams {
		if next.apart(s.from, s.to) {
			delete(n.streams, s)
			_ = s.Conn.Close() // broken on purpose; its users get the error of their next call
		}
	}
}

// loses draws whether a datagram disappears.
func (n *network) loses() bool {
	loss := n.faults.Load().loss
	return loss > 0 && rand.Float64() < loss
}

// attach returns t as seen through the network.
func (n *network) attach(t transport.Transport) *port {
	return &port{Transport: t, network: n, addr: t.Addr()}
}

// port is a transport whose traffic goes through a network.
type port struct {
	transport.Transport
	network *network
	addr    netip.AddrPort
	// droppedLast is set if the datagram that was sent last met a fault.
	droppedLast atomic.Bool
}

// apart reports whether a fault is between the port and a peer.
func (p *port) apart(peer netip.AddrPort) bool {
	return p.network.faults.Load().apart(p.addr, transport.Unmap(peer))
}

// await returns when the port is not frozen.
func (p *port) await() {
	if goOn := p.network.faults.Load().frozen[p.addr]; goOn != nil {
		<-goOn
	}
}

// Send drops what would cross a fault and, as with a real one, reports success.
func (p *port) Send(to netip.AddrPort, packet []byte) error {
	p.await()
	if transport.CheckSend(to, packet) != nil {
		return p.Transport.Send(to, packet) // which refuses it, and counts that
	}
	wait, full := p.network.link.pass(len(packet))
	dropped := full || p.apart(to) || p.network.loses()
	p.droppedLast.Store(dropped)
	switch {
	case dropped:
		p.network.dropped.Add(1)
	case wait > 0:
		packet := bytes.Clone(packet)
		time.AfterFunc(wait, func() { _ = p.Transport.Send(to, packet) }) // it is lost if its node has ended
	default:
		return p.Transport.Send(to, packet)
	}
	return nil
}

// Receive passes over what was sent before a fault and arrives after it.
func (p *port) Receive(buf []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := p.Transport.Receive(buf)
		p.await()
		if err != nil || !p.apart(from) {
			return n, from, err
		}
		p.network.dropped.Add(1)
	}
}

// Dial fails at once across a fault, as if a router had refused.
func (p *port) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if p.apart(to) {
		return nil, fmt.Errorf("dial %s: %w", to, syscall.EHOSTUNREACH)
	}
	conn, err := p.Transport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return p.network.adopt(&stream{Conn: conn, network: p.network, from: p.addr, to: transport.Unmap(to)})
}

// Stats returns those of the transport below: what a fault drops on sending was
// never handed to it.
func (p *port) Stats() transport.Stats {
	if counting, ok := p.Transport.(transport.Counting); ok {
		return counting.Stats()
	}
	return transport.Stats{}
}

// adopt keeps a stream for the next fault, unless one came while it was dialled.
func (n *network) adopt(s *stream) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.faults.Load().apart(s.from, s.to) {
		_ = s.Conn.Close() // nobody has it yet
		return nil, fmt.Errorf("dial %s: %w", s.to, syscall.EHOSTUNREACH)
	}
	n.streams[s] = struct{}{}
	return s, nil
}

// stream is the dialling end of a stream. Both ends are in this process, so to
// close one breaks both.
type stream struct {
	net.Conn
	network  *network
	from, to netip.AddrPort
}

// Write waits for the link. What the other end writes does not.
func (s *stream) Write(b []byte) (int, error) {
	if wait, _ := s.network.link.pass(len(b)); wait > 0 {
		sleep.For(context.Background(), wait)
	}
	return s.Conn.Write(b)
}

func (s *stream) Close() error {
	s.network.mu.Lock()
	delete(s.network.streams, s)
	s.network.mu.Unlock()
	return s.Conn.Close()
}
