package hearsay

import (
	"context"
	"fmt"
	"net"

	"github.com/hearsay-gossip/hearsay/internal/node/connections"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Addr is the type of the addresses of [Node.Listen] and [Node.Dial]. It has the ID and the Name of a member, and
// the name of the Listener. See [view.Addr].
type Addr = view.Addr

// Errors of [Node.Listen] and [Node.Dial].
var (
	// ErrListenerName: the name of a listener is empty, longer than 512 bytes, or already in use at this node.
	ErrListenerName = connections.ErrName
	// ErrNotListening: the member has no listener of this name.
	ErrNotListening = connections.ErrNotListening
	// ErrTooManyConnections: the member's listener has reached a limit; see [Node.Listen].
	ErrTooManyConnections = connections.ErrTooMany
)

// Listen accepts the connections that members open to a name with [Node.Dial]. They arrive on the gossip port, so a
// program can serve net/http, gRPC or Raft without another port or certificates. Only live members can connect, and
// the RemoteAddr of each connection is an [Addr] that says which one has. Names that begin with "hearsay." are for the
// packages of this module.
//
// Each name has its own limits, beyond which Dial fails with [ErrTooManyConnections]. A node accepts up to 4,096
// connections for a name, of which 1,024 may come from one member and 256 may wait for Accept.
// Only the node that accepts has limits. Each connection takes a file descriptor and a goroutine, until both sides have closed it.
//
// Closing the listener frees its name, and leaves the accepted connections open. After that, or when the node has
// stopped, Accept returns [net.ErrClosed]. The errors of Listen are [ErrListenerName] and [ErrClosed].
func (n *Node) Listen(name string) (net.Listener, error) {
	listener, err := driverOf(n).Connections.Listen(name)
	if err != nil {
		return nil, fmt.Errorf("listen on %q: %w", name, err)
	}
	return listener, nil
}

// Dial opens a connection to a listener of a member, which may be this node; see [Node.Listen]. The connection is a TCP
// connection of its own, on which both nodes have proven their identities and a ring key. It is encrypted with TLS unless
// [Config.Insecure] is set. The context bounds Dial alone, not the life of the connection. Up to 32 dials to one listener
// run at once, and further ones wait for up to two minutes. Each gives up after ten seconds without an answer, as when a
// firewall drops TCP.
//
// A connection lasts while it is idle, and through key rotations. When the peer is listed as dead, left or
// [view.Member.Unreachable], or has restarted, Write fails with [ErrGone]. Read does so too, within three seconds, after it has
// returned what had arrived. Both fail at once if the peer is expelled, and in about a second if it has only a key that
// was removed. [Node.Shutdown] closes connections last, so they work while the node hands over its data.
//
// Read returns [io.EOF] only if the peer has called Close, or the method CloseWrite that these connections share with
// [net.TCPConn]. An insecure connection cannot tell that from a crash. Unlike a TLS connection, a connection remains usable
// after a Write has timed out. Close does not wait, and what was written before it reaches a peer that keeps reading.
// As over TCP, the peer may lose the rest if it sends bytes that are never read.
//
// Errors:
//   - [ErrUnknownMember], [ErrGone]: by this node's list of members, so they come at once.
//   - [ErrNotListening], [ErrTooManyConnections].
//   - [ErrRefused]: one node does not list the present run of the other as a live member, even after two seconds.
//   - [ErrListenerName], [ErrLeft], [ErrClosed], and the errors of the context, the network and the handshake.
func (n *Node) Dial(ctx context.Context, to member.NodeID, name string) (net.Conn, error) {
	conn, err := driverOf(n).Connections.Dial(ctx, to, name)
	if err != nil {
		if m, listed := n.LookupID(to); listed {
			return nil, fmt.Errorf("dial %q at %q (%s): %w", name, m.Name, to.Short(), err)
		}
		return nil, fmt.Errorf("dial %q at %s: %w", name, to.Short(), err)
	}
	return conn, nil
}
