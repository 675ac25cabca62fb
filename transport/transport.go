package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

// MaxPacket is the largest datagram in bytes that a transport carries. It is the most that macOS
// sends by default (net.inet.udp.maxdgram), and seven times the size of an ordinary gossip packet
// (1,232 B). A larger datagram would be cut into more fragments, and is lost if one of them is.
// Every receive buffer would have to be as large, too.
const MaxPacket = 9216

// Errors of Send and Receive that are about a single datagram. The transport still works, and the
// next call may succeed.
var (
	// ErrOversize is returned by Send for a packet above [MaxPacket], and by
	// Receive for a datagram larger than the buffer it was given.
	ErrOversize = errors.New("datagram is too large")
	// ErrEmpty is returned by Send for a packet without bytes, and by Receive if such a datagram
	// has arrived. An empty datagram has nothing that could be authenticated, and on a stream it
	// would look like a keep-alive.
	ErrEmpty = errors.New("datagram is empty")
	// ErrQueueFull is returned by Send when the peer takes datagrams more
	// slowly than they are sent to it. The packet was dropped.
	ErrQueueFull = errors.New("send queue is full")
	// ErrAddress is returned by Send and Dial for an address without an IP or
	// without a port.
	ErrAddress = errors.New("not an address with a port")
)

// Transport connects a node to a network.
//
// Send and Dial may be called from any goroutine, Receive and Accept from one goroutine each,
// Close from any. All addresses, given and returned, are normalised: an IPv4 address is never in
// its IPv6-mapped form, and an IPv6 zone is kept.
type Transport interface {
	// Addr is where peers reach this transport: one port number for datagrams and streams. If it
	// listens on an unspecified address (0.0.0.0 or ::), Addr returns that, and the owner must
	// choose the address to advertise.
	Addr() netip.AddrPort

	// Send sends packet, 1 to [MaxPacket] bytes, as one datagram. It keeps no reference to packet
	// and does not wait for the peer. A nil error only means that this machine has accepted the
	// datagram. Errors: [ErrEmpty], [ErrOversize], [ErrAddress], [ErrQueueFull], [net.ErrClosed]
	// after Close, and whatever the operating system says.
	Send(to netip.AddrPort, packet []byte) error

	// Receive waits for the next datagram, copies it into buf, and returns its
	// length and where it came from: the Addr of the peer that sent it, as far
	// as this side can see. A datagram that does not fit or has no bytes is
	// consumed and counted; it returns n = 0, the sender, and [ErrOversize] or
	// [ErrEmpty]: call Receive again. [net.ErrClosed] follows Close. Any other
	// error means that the transport is broken.
	Receive(buf []byte) (n int, from netip.AddrPort, err error)

	// Dial opens a byte stream to a peer. If ctx ends first, the error matches ctx.Err() by
	// [errors.Is]. If the transport closes, it is [net.ErrClosed]. The stream belongs to the
	// caller: Close of the transport leaves it open.
	Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error)

	// Accept waits for a stream that a peer dialled. The stream belongs to the caller; its
	// RemoteAddr has the peer's IP but not its port. An error is final: [net.ErrClosed] after
	// Close, or the transport is broken. Accept counts temporary errors, such as a lack of file
	// descriptors or a connection that was reset in the backlog, and goes on waiting.
	Accept() (net.Conn, error)

	// Close ends every call in progress and all later ones with [net.ErrClosed], and returns when
	// no goroutine of the transport is left. Datagrams still queued are dropped. Further calls do
	// nothing.
	Close() error
}

// Waiting is implemented by transports that know how long a datagram has waited to be received. A node
// needs that to tell a busy CPU from a full link. Without it, the wait counts from when Receive returns.
type Waiting interface {
	// Waited returns how long the datagram that Receive has just returned has been on this host; 0 if
	// that is not known. Only the goroutine that calls Receive may call it.
	Waited() time.Duration
	// Unread returns how long the oldest datagram that Receive has not taken yet has been on this host; 0 if there is
	// none, or that is not known. It does not block, and may be called while Receive waits.
	Unread() time.Duration
}

// Unmap returns addr with an IPv4-mapped IPv6 address as plain IPv4, so that
// one peer has one address whatever kind of socket saw it.
func Unmap(addr netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
}

// CheckSend returns the error that Send of every transport has to return before it uses the
// network: [ErrEmpty], [ErrOversize] or [ErrAddress].
func CheckSend(to netip.AddrPort, packet []byte) error {
	switch {
	case len(packet) == 0:
		return ErrEmpty
	case len(packet) > MaxPacket:
		return fmt.Errorf("%w: %d bytes, limit %d", ErrOversize, len(packet), MaxPacket)
	default:
		return CheckAddress(to)
	}
}

// CheckAddress returns [ErrAddress] unless addr has an IP and a port.
func CheckAddress(addr netip.AddrPort) error {
	if !addr.IsValid() || addr.Port() == 0 {
		return fmt.Errorf("%w: %s", ErrAddress, addr)
	}
	return nil
}
