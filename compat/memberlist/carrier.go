package memberlist

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/transport"
)

// carrier adapts a program's [Transport] to hearsay. It uses only streams, since the transports of
// Mimir and Alertmanager open a connection for each packet, or drop packets that follow one another
// closely. So the datagrams to a peer share one stream (see link).
//
// Each stream begins with what it is for, and the address of the node that has opened it,
// which hearsay must know:
//
//	+------+-----------+---------+------+
//	| use  | IP length | IP      | port |
//	| 1    | 1         | 4 or 16 | 2    |
//	+------+-----------+---------+------+
type carrier struct {
	under Transport
	addr  netip.AddrPort
	names func(netip.AddrPort) string // of nodes, for a [NodeAwareTransport]

	ctx     context.Context // of the carrier's life
	cancel  context.CancelFunc
	opened  chan net.Conn // by others, for hearsay's streams
	packets chan datagram

	mu    sync.Mutex
	links map[netip.AddrPort]*link
}

// use is what a stream is for.
type use byte

const (
	useStream    use = 's' // one of hearsay's
	useDatagrams use = 'd'
)

func newCarrier(under Transport, addr netip.AddrPort, names func(netip.AddrPort) string) *carrier {
	c := &carrier{
		under: under, addr: addr, names: names,
		opened: make(chan net.Conn), packets: make(chan datagram, linkQueue), links: make(map[netip.AddrPort]*link),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	go c.accept()
	return c
}

// Addr implements [transport.Transport].
func (c *carrier) Addr() netip.AddrPort { return c.addr }

// Dial implements [transport.Transport].
func (c *carrier) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if err := transport.CheckAddress(to); err != nil {
		return nil, err
	}
	return c.open(ctx, to, useStream)
}

// dialled is how a dial of the program's transport has ended.
type dialled struct {
	conn net.Conn
	err  error
}

// open opens a stream. The program's transport cannot be interrupted, so a dial that takes
// longer than ctx ends in the background.
func (c *carrier) open(ctx context.Context, to netip.AddrPort, what use) (net.Conn, error) {
	done := make(chan dialled, 1)
	go func() {
		conn, err := c.dial(ctx, to, what)
		done <- dialled{conn, err}
	}()
	var err error
	select {
	case d := <-done:
		return d.conn, d.err
	case <-ctx.Done():
		err = ctx.Err()
	case <-c.ctx.Done():
		err = net.ErrClosed
	}
	go func() {
		if d := <-done; d.conn != nil {
			d.conn.Close() //nolint:errcheck // nobody wants it
		}
	}()
	return nil, err
}

// dialTimeout bounds dials whose caller sets no limit, and the wait for a header.
const dialTimeout = 10 * time.Second

func (c *carrier) dial(ctx context.Context, to netip.AddrPort, what use) (conn net.Conn, err error) {
	timeout := dialTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.Until(deadline)
	}
	if aware, ok := c.under.(NodeAwareTransport); ok {
		conn, err = aware.DialAddressTimeout(Address{Addr: to.String(), Name: c.names(to)}, timeout)
	} else {
		conn, err = c.under.DialTimeout(to.String(), timeout)
	}
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(c.header(what)); err != nil {
		return nil, errors.Join(fmt.Errorf("open stream: %w", err), conn.Close())
	}
	return conn, nil
}

func (c *carrier) header(what use) []byte {
	ip := c.addr.Addr().AsSlice()
	return binary.BigEndian.AppendUint16(append([]byte{byte(what), byte(len(ip))}, ip...), c.addr.Port())
}

var errHeader = errors.New("stream that no node of this package has opened")

// readHeader returns what a stream is for, and the node that has opened it.
func readHeader(r io.Reader) (what use, from netip.AddrPort, err error) {
	b := make([]byte, 2+16+2)
	if _, err := io.ReadFull(r, b[:2]); err != nil {
		return 0, from, err
	}
	size := int(b[1])
	if size != 4 && size != 16 {
		return 0, from, errHeader
	}
	if _, err := io.ReadFull(r, b[2:2+size+2]); err != nil {
		return 0, from, err
	}
	ip, _ := netip.AddrFromSlice(b[2 : 2+size])
	return use(b[0]), netip.AddrPortFrom(ip.Unmap(), binary.BigEndian.Uint16(b[2+size:])), nil
}

// accept takes the streams that others open, and drops what comes as packets.
func (c *carrier) accept() {
	for {
		select {
		case conn := <-c.under.StreamCh():
			if conn == nil {
				return
			}
			go c.greet(conn)
		case <-c.under.PacketCh():
		case <-c.ctx.Done():
			return
		}
	}
}

// greet reads the header of a stream, waiting up to dialTimeout. It then passes the stream on to
// Accept, or reads datagrams from it.
func (c *carrier) greet(conn net.Conn) {
	defer context.AfterFunc(c.ctx, func() { conn.SetReadDeadline(time.Unix(1, 0)) })() //nolint:errcheck // it ends by itself
	conn.SetReadDeadline(time.Now().Add(dialTimeout))                                  //nolint:errcheck // the same
	what, from, err := readHeader(conn)
	if err == nil {
		err = conn.SetReadDeadline(time.Time{})
	}
	switch {
	case err != nil:
	case what == useStream:
		select {
		case c.opened <- &sentConn{conn, net.TCPAddrFromAddrPort(from)}:
			return
		case <-c.ctx.Done():
		}
	case what == useDatagrams:
		c.readDatagrams(conn, from)
	}
	conn.Close() //nolint:errcheck // all was read
}

// sentConn is a stream that knows the node at its other end.
type sentConn struct {
	net.Conn
	from net.Addr
}

func (c *sentConn) RemoteAddr() net.Addr { return c.from }

// Accept implements [transport.Transport].
func (c *carrier) Accept() (net.Conn, error) {
	select {
	case conn := <-c.opened:
		return conn, nil
	case <-c.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements [transport.Transport].
func (c *carrier) Close() error {
	select {
	case <-c.ctx.Done():
		return nil // it was closed before
	default:
	}
	c.cancel()
	return c.under.Shutdown()
}
