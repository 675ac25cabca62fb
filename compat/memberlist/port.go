package memberlist

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/transport"
)

// port shares one address between the two protocols. For hearsay it is a [transport.Transport].
// Beneath it are either its own sockets, or the program's [Transport].
//
// The first byte of a packet or stream says whose it is:
//
//	0 to 13, 244   memberlist's protocol
//	'j'            a join; see overHearsay
//	's', 'd', 'u'  a stream of hearsay, or a link for its datagrams, with a header (link.go)
//	any other      hearsay's protocol
//
// On a program's transport hearsay uses only streams, since those of Mimir and Alertmanager open a
// connection for each packet, or drop packets that follow one another closely.
type port struct {
	m       *Memberlist
	sockets *sockets  // nil with a transport
	under   Transport // nil with sockets
	addr    netip.AddrPort
	sender  atomic.Pointer[netip.AddrPort] // the address in headers

	ctx           context.Context // of the port's life
	cancel        context.CancelFunc
	once          sync.Once
	opened        chan net.Conn // by others, for hearsay
	datagrams     chan datagram // that came over links
	legacyStreams chan inbound
	legacyPackets <-chan *Packet
	diverted      chan *Packet // legacyPackets, with sockets
	buf           []byte       // of Receive

	muted    sync.Map // addresses of originals, which would log each byte of hearsay as an error
	expected sync.Map // names of nodes that are being joined, by address
	links    links
}

// inbound is a stream that another node has opened, and that is not hearsay's own.
type inbound struct {
	conn     net.Conn
	wrapping wrapping
}

// use is the first byte of a stream of this package.
type use byte

const (
	useJoin      use = 'j'
	useStream    use = 's'
	useDatagrams use = 'd'
)

// divertedMax is how many packets of memberlist's protocol may wait to be opened. They are taken from the kernel at
// once, so it is more than the kernel's buffer holds for memberlist.
const divertedMax = 8192

var errOriginal = errors.New("the node speaks only memberlist's protocol")

// listen opens the port, and returns the address to advertise if it knows one. If the port number in
// the configuration was 0, it writes the one that it has got.
func (m *Memberlist) listen() (advertised netip.AddrPort, err error) {
	c := m.config
	p := &port{
		m: m, under: c.Transport,
		opened: make(chan net.Conn), datagrams: make(chan datagram, linkQueue), legacyStreams: make(chan inbound),
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.links.queues = make(map[netip.AddrPort]chan []byte)
	m.port = p
	if p.under != nil {
		ip, number, err := p.under.FinalAdvertiseAddr(c.AdvertiseAddr, c.AdvertisePort)
		if err != nil {
			return advertised, errors.Join(fmt.Errorf("advertise address: %w", err), p.Close())
		}
		addr, _ := netip.AddrFromSlice(ip)
		advertised = netip.AddrPortFrom(addr, uint16(number))
		p.addr, p.legacyPackets = reachable(advertised), p.under.PacketCh()
		p.advertise(p.addr)
		go p.acceptFromTransport()
		return advertised, nil
	}
	if p.sockets, err = openSockets(c.BindAddr, c.BindPort); err != nil {
		return advertised, err
	}
	p.addr, p.buf, p.diverted = p.sockets.addr(), make([]byte, packetMax), make(chan *Packet, divertedMax)
	if p.addr.Addr().IsUnspecified() && c.BindAddr == "0.0.0.0" { // the socket takes IPv6, too
		p.addr = netip.AddrPortFrom(netip.IPv4Unspecified(), p.addr.Port())
	}
	p.legacyPackets = p.diverted
	p.advertise(p.addr)
	if c.BindPort == 0 {
		c.BindPort = int(p.addr.Port())
		c.AdvertisePort = c.BindPort
	}
	if advertised, err = advertiseAddr(p.addr, c.AdvertiseAddr, c.AdvertisePort); err != nil {
		return advertised, errors.Join(err, p.Close())
	}
	go p.sockets.accept(func(conn net.Conn) { go p.sort(conn) })
	return advertised, nil
}

func (p *port) advertise(addr netip.AddrPort) { p.sender.Store(&addr) }

// mute says whether an original is at an address.
func (p *port) mute(addr netip.AddrPort, original bool) {
	if original {
		p.muted.Store(addr, true)
	} else {
		p.muted.Delete(addr)
	}
}

func (p *port) isMuted(addr netip.AddrPort) bool {
	_, muted := p.muted.Load(addr)
	return muted
}

// expect notes the name of a node that hearsay is about to dial, until forget is called. That node
// speaks hearsay's protocol, whatever ran at its address before.
func (p *port) expect(addr netip.AddrPort, name string) (forget func()) {
	p.mute(addr, false)
	p.expected.Store(addr, name)
	return func() { p.expected.Delete(addr) }
}

func (p *port) allows(ip net.IP) bool { return p.m.config.IPAllowed(ip) == nil }

// write sends a packet of memberlist's protocol.
func (p *port) write(to Address, packet []byte) (err error) {
	p.m.add(metricPacketSent, len(packet))
	switch aware, ok := p.under.(NodeAwareTransport); {
	case p.ctx.Err() != nil:
		err = net.ErrClosed
	case ok:
		_, err = aware.WriteToAddress(packet, to)
	case p.under != nil:
		_, err = p.under.WriteTo(packet, to.Addr)
	default:
		err = p.sockets.write(packet, to.Addr)
	}
	return err
}

// dial opens a stream. The program's transport cannot be interrupted, so a dial that takes longer than
// ctx ends in the background.
func (p *port) dial(ctx context.Context, to Address, timeout time.Duration) (net.Conn, error) {
	if p.ctx.Err() != nil {
		return nil, net.ErrClosed
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	var conn net.Conn
	done := make(chan error)
	go func() {
		var err error
		if aware, ok := p.under.(NodeAwareTransport); ok {
			conn, err = aware.DialAddressTimeout(to, timeout)
		} else if p.under != nil {
			conn, err = p.under.DialTimeout(to.Addr, timeout)
		} else {
			conn, err = (&net.Dialer{Timeout: timeout}).DialContext(ctx, "tcp", to.Addr)
		}
		if !put(ctx, done, err) && err == nil {
			conn.Close() //nolint:errcheck // nobody wants it
		}
	}()
	select {
	case err := <-done:
		if err != nil {
			return nil, err
		}
		p.m.add(metricConnect, 1)
		return &portConn{Conn: conn, r: conn, meter: p.m.meter}, nil
	case <-ctx.Done():
		if p.ctx.Err() != nil {
			return nil, net.ErrClosed
		}
		return nil, ctx.Err()
	}
}

// portConn is a stream that counts what is written to it.
type portConn struct {
	net.Conn
	r     io.Reader // with the bytes that were looked at
	from  net.Addr  // from a header, if there was one
	meter meter
}

func (c *portConn) Read(b []byte) (int, error) { return c.r.Read(b) }

func (c *portConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.meter.add(metricStreamSent, n)
	return n, err
}

func (c *portConn) RemoteAddr() net.Addr {
	if c.from != nil {
		return c.from
	}
	return c.Conn.RemoteAddr()
}

func (p *port) acceptFromTransport() {
	for conn := range received(p.ctx, p.under.StreamCh()) {
		if conn == nil {
			return
		}
		go p.sort(conn)
	}
}

// sort gives a stream that another node has opened to the protocol that it belongs to.
func (p *port) sort(raw net.Conn) {
	p.m.add(metricAccept, 1)
	conn := &portConn{Conn: raw, r: raw, meter: p.m.meter}
	stop := context.AfterFunc(p.ctx, func() { raw.Close() }) //nolint:errcheck // it interrupts a read
	what, from, err := p.readOpening(conn)
	taken := false
	switch {
	case err != nil, p.m.held && !legacyBegins(byte(what)):
	case what == useDatagrams:
		p.readLink(conn, from)
	case what == useJoin:
		taken = stop() && put(p.ctx, p.legacyStreams, inbound{conn, overHearsay})
	case legacyBegins(byte(what)):
		taken = stop() && put(p.ctx, p.legacyStreams, inbound{conn, overLegacy})
	default:
		taken = stop() && put(p.ctx, p.opened, net.Conn(conn))
	}
	if !taken {
		stop()
		raw.Close() //nolint:errcheck // nothing was written
	}
}

// readOpening reads the first byte of a stream, and the header if that begins one. It leaves the byte
// to be read again if it belongs to one of the protocols.
func (p *port) readOpening(conn *portConn) (what use, from netip.AddrPort, err error) {
	conn.SetReadDeadline(time.Now().Add(p.m.patience())) //nolint:errcheck // a transport may have no deadlines
	defer conn.SetReadDeadline(time.Time{})              //nolint:errcheck // the same
	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return 0, from, err
	}
	if peer, ok := conn.RemoteAddr().(*net.TCPAddr); ok && peer != nil && !p.allows(peer.IP) {
		err := p.m.config.IPAllowed(peer.IP)
		p.m.warn("stream refused", "err", err)
		return 0, from, err
	}
	switch what = use(first[0]); what {
	case useStream, useDatagrams:
		from, err = readSender(conn)
		conn.from = net.TCPAddrFromAddrPort(from)
	case useJoin:
	default:
		conn.r = io.MultiReader(bytes.NewReader(first), conn.Conn)
	}
	return what, from, err
}

// Addr implements [transport.Transport].
func (p *port) Addr() netip.AddrPort { return p.addr }

// Dial implements [transport.Transport].
func (p *port) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return p.open(ctx, to, useStream)
}

// open opens a stream for hearsay.
func (p *port) open(ctx context.Context, to netip.AddrPort, what use) (net.Conn, error) {
	if err := transport.CheckAddress(to); err != nil {
		return nil, err
	}
	if p.isMuted(to) {
		return nil, errOriginal
	}
	a := Address{Addr: to.String()}
	if name, ok := p.expected.Load(to); ok {
		a.Name = name.(string)
	} else if p.under != nil {
		a.Name = view(p.m, func() string { return p.m.nameAt(to) })
	}
	conn, err := p.dial(ctx, a, p.m.patience())
	if err != nil || what == useStream && p.under == nil {
		return conn, err
	}
	conn.SetWriteDeadline(time.Now().Add(p.m.patience())) //nolint:errcheck // a transport may have no deadlines
	defer conn.SetWriteDeadline(time.Time{})              //nolint:errcheck // the same
	if _, err := conn.Write(linkHeader(what, *p.sender.Load())); err != nil {
		return nil, errors.Join(fmt.Errorf("open stream: %w", err), conn.Close())
	}
	return conn, nil
}

// nameAt returns the name of the member that is or was at an address, if it is known. The lock is held.
func (m *Memberlist) nameAt(addr netip.AddrPort) string {
	for name, e := range m.roster.entries {
		if e.shown != nil && e.shown.addrPort() == addr {
			return name
		}
	}
	for _, d := range m.doubts {
		if d.about.node.addrPort() == addr {
			return d.about.node.Name
		}
	}
	return ""
}

// Accept implements [transport.Transport].
func (p *port) Accept() (net.Conn, error) {
	if conn, ok := get(p.ctx, p.opened); ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// Send implements [transport.Transport].
func (p *port) Send(to netip.AddrPort, packet []byte) error {
	if err := transport.CheckSend(to, packet); err != nil {
		return err
	}
	if p.ctx.Err() != nil {
		return net.ErrClosed
	}
	if p.isMuted(to) {
		return nil
	}
	p.m.add(metricPacketSent, len(packet))
	if p.under != nil {
		return p.sendOverLink(to, packet)
	}
	_, err := p.sockets.udp.WriteToUDPAddrPort(packet, to)
	return err
}

// Receive implements [transport.Transport]. It passes on the packets of memberlist's protocol.
func (p *port) Receive(buf []byte) (int, netip.AddrPort, error) {
	for {
		d, err := p.next()
		switch {
		case err != nil:
			return 0, d.from, err
		case d.udp && p.m.dual && len(d.data) > 0 && legacyBegins(d.data[0]):
			if !tryPut(p.diverted, &Packet{Buf: bytes.Clone(d.data), From: net.UDPAddrFromAddrPort(d.from)}) {
				p.m.warn("packet dropped, since this node is slow", "from", d.from)
			}
		case p.m.held:
		case !p.allows(d.from.Addr().AsSlice()):
			p.m.warn("packet from outside of CIDRsAllowed dropped", "from", d.from)
		case len(d.data) == 0:
			return 0, d.from, transport.ErrEmpty
		case len(d.data) > len(buf):
			return 0, d.from, transport.ErrOversize
		default:
			p.m.add(metricReceived, len(d.data))
			return copy(buf, d.data), d.from, nil
		}
	}
}

// next waits for a datagram from the socket or a link. A link interrupts the socket by its deadline.
func (p *port) next() (datagram, error) {
	for p.under == nil && len(p.datagrams) == 0 {
		n, from, err := p.sockets.read(p.buf)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return datagram{from, p.buf[:n], true}, err
		}
		p.sockets.udp.SetReadDeadline(time.Time{}) //nolint:errcheck // the next read fails, too
	}
	if d, ok := get(p.ctx, p.datagrams); ok {
		return d, nil
	}
	return datagram{}, net.ErrClosed
}

// Close implements [transport.Transport].
func (p *port) Close() (err error) {
	p.once.Do(func() {
		p.cancel()
		if p.under == nil {
			err = p.sockets.close()
			return
		}
		// A transport may wait until somebody has taken what it has received.
		done := make(chan struct{})
		defer close(done)
		go discard(p.under, done)
		err = p.under.Shutdown()
	})
	return err
}

// discard drops what a transport receives, until done is closed.
func discard(t Transport, done <-chan struct{}) {
	for packets, streams := t.PacketCh(), t.StreamCh(); ; {
		select {
		case _, open := <-packets:
			if !open {
				packets = nil
			}
		case conn := <-streams:
			if conn == nil {
				streams = nil
			} else {
				conn.Close() //nolint:errcheck // nothing was written
			}
		case <-done:
			return
		}
	}
}
