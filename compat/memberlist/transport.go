package memberlist

import (
	"context"
	"fmt"
	"io"
	"net"
	"time"
)

// Packet is a datagram that a [Transport] has received.
type Packet struct {
	Buf       []byte
	From      net.Addr
	Timestamp time.Time // of its arrival
}

// Transport moves packets and streams between nodes. If a program provides one, memberlist's
// protocol uses both, and hearsay's only its streams.
type Transport interface {
	// FinalAdvertiseAddr returns where others reach the node, given Config.AdvertiseAddr
	// and Config.AdvertisePort.
	FinalAdvertiseAddr(ip string, port int) (net.IP, int, error)
	// WriteTo sends a packet to an address, host:port, and returns the time at which it was
	// sent. The packet may get lost.
	WriteTo(b []byte, addr string) (time.Time, error)
	// PacketCh returns the packets that arrive.
	PacketCh() <-chan *Packet
	// DialTimeout opens a stream to an address.
	DialTimeout(addr string, timeout time.Duration) (net.Conn, error)
	// StreamCh returns the streams that others have opened.
	StreamCh() <-chan net.Conn
	// Shutdown ends the transport.
	Shutdown() error
}

// NodeAwareTransport is a [Transport] that learns the names of those it sends to.
type NodeAwareTransport interface {
	Transport
	WriteToAddress(b []byte, addr Address) (time.Time, error)
	DialAddressTimeout(addr Address, timeout time.Duration) (net.Conn, error)
}

// IngestionAwareTransport is not used.
//
// Deprecated: memberlist deprecated it, too.
type IngestionAwareTransport interface {
	IngestPacket(conn net.Conn, addr net.Addr, now time.Time, shouldClose bool) error
	IngestStream(conn net.Conn) error
}

// intake is the receiving side of this package's transports.
type intake struct {
	packets chan *Packet
	streams chan net.Conn
	ctx     context.Context // ends with Shutdown
	cancel  context.CancelFunc
}

func newIntake() *intake {
	ctx, cancel := context.WithCancel(context.Background())
	return &intake{make(chan *Packet), make(chan net.Conn), ctx, cancel}
}

// PacketCh implements [Transport].
func (t *intake) PacketCh() <-chan *Packet { return t.packets }

// StreamCh implements [Transport].
func (t *intake) StreamCh() <-chan net.Conn { return t.streams }

// IngestStream hands a connection to StreamCh.
func (t *intake) IngestStream(conn net.Conn) error {
	if !put(t.ctx, t.streams, conn) {
		return net.ErrClosed
	}
	return nil
}

// IngestPacket reads a packet, which is all that comes over a connection, and hands it to PacketCh.
func (t *intake) IngestPacket(conn net.Conn, addr net.Addr, now time.Time, shouldClose bool) error {
	b, err := io.ReadAll(io.LimitReader(conn, packetMax+1))
	if shouldClose {
		conn.Close() //nolint:errcheck // nothing was written
	}
	switch {
	case err != nil:
		return fmt.Errorf("read packet: %w", err)
	case len(b) == 0:
		return fmt.Errorf("read packet: %w", io.ErrUnexpectedEOF)
	case len(b) > packetMax:
		return fmt.Errorf("read packet: over %d bytes", packetMax)
	}
	return t.deliver(&Packet{Buf: b, From: addr, Timestamp: now})
}

func (t *intake) deliver(p *Packet) error {
	if !put(t.ctx, t.packets, p) {
		return net.ErrClosed
	}
	return nil
}
