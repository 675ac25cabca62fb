package trial

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"github.com/hearsay-gossip/hearsay/internal/errno"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/wire"
)

const (
	// frameSize is the size of the ping on a stream. It fills a packet, also a jumbo frame. The TLS
	// handshake fills an ordinary packet in each direction.
	frameSize = 10 << 10
	// streamOpening is the first byte of a stream in package transport/stream.
	streamOpening = 0x01
)

// packetSizes are the limits of IP packets with which a stalled connection is tried again: the usual
// MTU of a tunnel, the least one of IPv6, and one that nearly every path carries.
var packetSizes = []int{1400, 1280, 1000}

// streams tries a connection, and once more if that fails. A connection that stalls is also tried
// with smaller packets. That tells a path that drops large packets from a proxy that does not answer.
func (t *trial) streams(ctx context.Context) attempt {
	proof, err := seal.NewStreams(seal.StreamConfig{Identity: t.identity, Ring: t.Ring, Insecure: t.Insecure})
	if err != nil {
		return attempt{fault: Untried, err: err}
	}
	first := t.stream(ctx, proof, 0)
	if first.fault == "" {
		return first
	}
	limits := []int{0}
	if first.fault == Stalled && canLimitPackets {
		limits = append(limits, packetSizes...)
	}
	again := make([]attempt, len(limits))
	var all sync.WaitGroup
	for i, limit := range limits {
		all.Go(func() { again[i] = t.stream(ctx, proof, limit) })
	}
	all.Wait()
	if again[0].fault == Stalled {
		for i, a := range again {
			if a.fault == "" {
				return attempt{fault: TooLarge, passes: limits[i], reply: a.reply}
			}
		}
	}
	return again[0]
}

// stream pings the node on one connection, whose IP packets have at most limit bytes; 0 sets no
// limit.
func (t *trial) stream(ctx context.Context, proof *seal.Streams, limit int) attempt {
	ctx, cancel := context.WithTimeout(ctx, t.Patience)
	defer cancel()
	var dialer net.Dialer
	if t.From.IsValid() {
		dialer.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(t.From, 0))
	}
	if limit > 0 {
		dialer.Control = limitSegments(limit - headerSize(t.addr.Addr()))
	}
	raw, err := dialer.DialContext(ctx, "tcp", t.addr.String())
	if err != nil {
		return attempt{fault: dialFault(err), err: err}
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })() // ends a read or a write
	r, err := t.exchange(ctx, proof, raw)
	switch {
	case err == nil:
		return attempt{reply: r}
	case ctx.Err() != nil:
		return attempt{fault: Stalled}
	}
	return attempt{fault: exchangeFault(err), err: err}
}

// headerSize returns the size of the IP and TCP headers, without options.
func headerSize(ip netip.Addr) int {
	if ip.Is4() {
		return 40
	}
	return 60
}

// exchange makes the handshake, sends a large ping, and returns the reply.
func (t *trial) exchange(ctx context.Context, proof *seal.Streams, raw net.Conn) (reply, error) {
	if t.StreamOnly {
		if _, err := raw.Write([]byte{streamOpening}); err != nil {
			return reply{}, err
		}
	}
	conn, err := proof.Client(ctx, raw, member.NodeID{})
	if err != nil {
		return reply{}, err
	}
	payload, seq := t.ping(frameSize)
	if _, err := conn.Write(append(wire.AppendFrameHeader(nil, len(payload)), payload...)); err != nil {
		return reply{}, err
	}
	for {
		frame, err := readFrame(conn)
		if err != nil {
			return reply{}, err
		}
		if r, acked := readReply(conn.Peer(), frame); acked && r.seq == seq {
			return r, nil
		}
	}
}

func readFrame(from io.Reader) ([]byte, error) {
	var header [wire.FrameHeaderSize]byte
	if _, err := io.ReadFull(from, header[:]); err != nil {
		return nil, err
	}
	size, err := wire.FrameLength(header[:])
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(from, int64(size)))
}

func dialFault(err error) Fault {
	var failure net.Error
	switch {
	case transport.Refused(err):
		return Refused
	case errors.As(err, &failure) && failure.Timeout():
		return Dropped
	case errno.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return Untried
	}
	return NoRoute
}

func exchangeFault(err error) Fault {
	reason, inHandshake := seal.ReasonOf(err)
	switch {
	case !inHandshake, reason == seal.StreamClosed:
		return Closed
	case reason == seal.StreamTimeout:
		return Stalled
	case reason == seal.WrongCluster:
		return OtherCluster
	case reason == seal.UnknownKey:
		return OtherKey
	}
	return OtherProtocol
}
