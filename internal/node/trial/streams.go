package trial

import (
	"context"
	crand "crypto/rand"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
	"github.com/hearsay-gossip/hearsay/internal/transport/mss"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
)

const (
	// frameSize is the size of the ping on a stream. It fills a packet, also a jumbo frame. The TLS
	// handshake fills an ordinary packet in each direction.
	frameSize = 10 << 10
	// streamOpening is the first byte of a stream in package internal/transport/stream.
	streamOpening = 0x01
)

// packetSizes are the limits of IP packets with which a stalled connection is tried again: the usual
// MTU of a tunnel, the least one of IPv6, and one that nearly every path carries.
var packetSizes = []int{1400, 1280, 1000}

// streams tries a connection, and a second one if that fails or is slow. Beside a slow one it also tries
// smaller packets. That tells a path that drops large packets from a proxy that does not answer.
func (t *trial) streams(ctx context.Context) attempt {
	var all sync.WaitGroup
	defer all.Wait()
	ctx, cancel := context.WithTimeout(ctx, 2*t.Patience)
	defer cancel()
	ended := make(chan attempt, 2+len(packetSizes))
	begin := func(limit int) {
		all.Go(func() {
			begun := time.Now()
			a := t.stream(ctx, limit)
			a.limit, a.quick = limit, time.Since(begun) < t.Patience/2
			ended <- a
		})
	}

	begin(0)
	running := 1
	select {
	case first := <-ended:
		if first.fault == "" {
			return first
		}
	case <-time.After(t.Patience / 2):
		running++
		if mss.CanLimit {
			for _, limit := range packetSizes {
				begin(limit)
			}
			running += len(packetSizes)
		}
	}
	begin(0)
	var attempts []attempt
	for range running {
		a := <-ended
		if a.limit == 0 && a.fault == "" {
			return a
		}
		attempts = append(attempts, a)
	}
	return verdict(attempts)
}

// verdict says why the connections without a limit have failed. The packet size is to blame only if a
// connection with smaller packets was answered quickly. A slow answer may as well be luck on a host
// that is overloaded.
func verdict(attempts []attempt) attempt {
	var usual, largest attempt
	quick := false
	for _, a := range attempts {
		switch {
		case a.limit == 0:
			usual = a
		case a.fault == "":
			quick = quick || a.quick
			if a.limit > largest.limit {
				largest = a
			}
		}
	}
	if usual.fault == Stalled && quick {
		largest.fault = TooLarge
		return largest
	}
	return usual
}

// stream pings the node on one connection, whose IP packets have at most limit bytes; 0 sets no
// limit. Each connection has an identity of its own, since a node answers on its newest connection
// to a peer.
func (t *trial) stream(ctx context.Context, limit int) attempt {
	identity, err := seal.NewIdentity(crand.Reader)
	if err != nil {
		return attempt{fault: Untried}
	}
	proof, err := seal.NewStreams(seal.StreamConfig{Identity: identity, Ring: t.Ring, Insecure: t.Insecure})
	if err != nil {
		return attempt{fault: Untried}
	}
	var dialer net.Dialer
	if t.From.IsValid() {
		dialer.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(t.From, 0))
	}
	if limit > 0 {
		dialer.Control = mss.Limit(limit - headerSize(t.addr.Addr()))
	}
	raw, err := dialer.DialContext(ctx, "tcp", t.addr.String())
	if err != nil {
		return attempt{fault: dialFault(err)}
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })() // ends a read or a write
	connected := time.Now()
	r, err := t.exchange(ctx, proof, raw)
	switch {
	case err == nil:
		return attempt{reply: r}
	case ctx.Err() != nil, time.Since(connected) > t.Patience: // a node closes a connection that stalls
		return attempt{fault: Stalled}
	}
	return attempt{fault: exchangeFault(err)}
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
	payload, seq := ping(frameSize)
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
