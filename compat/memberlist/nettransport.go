package memberlist

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/go-metrics"

	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

// packetMax is the longest packet that this package sends or takes.
const packetMax = 64 << 10

// NetTransportConfig says where a [NetTransport] listens.
type NetTransportConfig struct {
	BindAddrs []string // IP addresses
	BindPort  int      // for all of them; 0: a free one
	Logger    *log.Logger
	// MetricLabels has no effect.
	MetricLabels []metrics.Label
}

// NetTransport is a [Transport] over UDP and TCP, for programs that wrap one. A node
// without [Config.Transport] needs none.
type NetTransport struct {
	bound   []*udp.Transport
	packets chan *Packet
	streams chan net.Conn
	running sync.WaitGroup
	once    sync.Once
	closed  chan struct{}
}

// NewNetTransport listens at all addresses of a configuration.
func NewNetTransport(config *NetTransportConfig) (*NetTransport, error) {
	if len(config.BindAddrs) == 0 {
		return nil, errors.New("transport: no address to listen at")
	}
	t := &NetTransport{packets: make(chan *Packet), streams: make(chan net.Conn), closed: make(chan struct{})}
	port := config.BindPort
	for _, host := range config.BindAddrs {
		bound, err := udp.Listen(context.Background(), net.JoinHostPort(host, fmt.Sprint(port)))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("transport: %w", err), t.Shutdown())
		}
		t.bound = append(t.bound, bound)
		port = int(bound.Addr().Port())
	}
	for _, bound := range t.bound {
		t.running.Go(func() { t.receive(bound) })
		t.running.Go(func() { t.accept(bound) })
	}
	return t, nil
}

func (t *NetTransport) receive(bound *udp.Transport) {
	buf := make([]byte, transport.MaxPacket)
	for {
		n, from, err := bound.Receive(buf)
		switch {
		case errors.Is(err, transport.ErrOversize), errors.Is(err, transport.ErrEmpty):
			continue
		case err != nil:
			return
		}
		if t.deliver(&Packet{Buf: append([]byte(nil), buf[:n]...), From: net.UDPAddrFromAddrPort(from), Timestamp: time.Now()}) != nil {
			return
		}
	}
}

func (t *NetTransport) accept(bound *udp.Transport) {
	for {
		conn, err := bound.Accept()
		if err != nil {
			return
		}
		if t.IngestStream(conn) != nil {
			conn.Close() //nolint:errcheck // nobody has used it
			return
		}
	}
}

func (t *NetTransport) deliver(p *Packet) error {
	select {
	case t.packets <- p:
		return nil
	case <-t.closed:
		return net.ErrClosed
	}
}

// GetAutoBindPort returns the port that the transport listens at.
func (t *NetTransport) GetAutoBindPort() int { return int(t.bound[0].Addr().Port()) }

// FinalAdvertiseAddr implements [Transport]. Without an address it returns that at which the
// transport listens or, if it listens at all of them, one that leads to other hosts.
func (t *NetTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if port == 0 {
		port = t.GetAutoBindPort()
	}
	if ip != "" {
		addr, err := parseIP(ip)
		return addr, port, err
	}
	addr := t.bound[0].Addr().Addr()
	if addr.IsUnspecified() {
		var err error
		if addr, err = outwardAddr(addr.Is4()); err != nil {
			return nil, 0, err
		}
		port = t.GetAutoBindPort()
	}
	return addr.AsSlice(), port, nil
}

func parseIP(text string) (net.IP, error) {
	addr, err := netip.ParseAddr(text)
	if err != nil {
		return nil, fmt.Errorf("advertise address: %w", err)
	}
	return addr.Unmap().AsSlice(), nil
}

// outwardAddr returns an address of this host that others may reach.
func outwardAddr(v4 bool) (netip.Addr, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("advertise address: %w", err)
	}
	for _, a := range all {
		network, err := netip.ParsePrefix(a.String())
		if err != nil {
			continue
		}
		if addr := network.Addr().Unmap(); addr.Is4() == v4 && addr.IsGlobalUnicast() {
			return addr, nil
		}
	}
	return netip.Addr{}, errors.New("advertise address: this host has none that others reach; set one")
}

// WriteTo implements [Transport].
func (t *NetTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return time.Time{}, fmt.Errorf("transport: %w", err)
	}
	return time.Now(), t.bound[0].Send(transport.Unmap(to.AddrPort()), b)
}

// WriteToAddress implements [NodeAwareTransport].
func (t *NetTransport) WriteToAddress(b []byte, a Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

// PacketCh implements [Transport].
func (t *NetTransport) PacketCh() <-chan *Packet { return t.packets }

// IngestPacket reads a packet from a connection and hands it to PacketCh.
func (t *NetTransport) IngestPacket(conn net.Conn, addr net.Addr, now time.Time, shouldClose bool) error {
	p, err := readPacket(conn, addr, now, shouldClose)
	if err != nil {
		return err
	}
	return t.deliver(p)
}

// DialTimeout implements [Transport].
func (t *NetTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// DialAddressTimeout implements [NodeAwareTransport].
func (t *NetTransport) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// StreamCh implements [Transport].
func (t *NetTransport) StreamCh() <-chan net.Conn { return t.streams }

// IngestStream hands a connection to StreamCh.
func (t *NetTransport) IngestStream(conn net.Conn) error {
	select {
	case t.streams <- conn:
		return nil
	case <-t.closed:
		return net.ErrClosed
	}
}

// Shutdown implements [Transport].
func (t *NetTransport) Shutdown() (err error) {
	t.once.Do(func() {
		close(t.closed)
		for _, bound := range t.bound {
			err = errors.Join(err, bound.Close())
		}
		t.running.Wait()
	})
	return err
}
