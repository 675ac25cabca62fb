package sim

import (
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/frontend/reuse"
	"github.com/hearsay-gossip/hearsay/member"
)

// This file keeps track of connections as internal/node/streams does, since what a [LinkFault] does to a
// frame depends on which side has opened its connection.

// The limits of the real driver.
const (
	dialTimeout   = 5 * time.Second // for the dial and the handshake
	knockTimeout  = 2500 * time.Millisecond
	idleDialled   = 3 * time.Second
	idleAccepted  = 2 * idleDialled
	progressEvery = time.Second
)

// The sides of a connection.
const (
	dialler = iota
	acceptor
)

// connection is the last connection that one node has opened to another. Its arrays are by side.
type connection struct {
	opened member.Time
	life   [2]uint64      // of the node when it was opened
	idleAt [2]member.Time // when the side closes it, unless it writes or reads before
	hung   [2]bool        // what the side writes does not arrive
	// failsAt is when the dial fails, 0 if it has succeeded. Frames that are sent until then wait for it
	// and are lost.
	failsAt member.Time

	packet  int           // the size of one with a full segment
	oneOff  bool          // it was opened for a join or a fresh probe
	keepFor time.Duration // after idleAt; see kept.go
}

// connect finds or opens the connection for a frame, and reports whether the frame will arrive. If a
// dial fails, the sender is told. If an open connection hangs, nobody is.
func (c *Cluster) connect(from, to int, p *core.Packet, delay time.Duration) bool {
	conn, side := c.openConnection(from, to)
	if conn == nil {
		conn, side = c.keptConnection(from, to)
	}
	if oneOff := p.Fresh || p.To.IsZero(); conn == nil || oneOff { // a join always has a connection of its own
		conn, side = c.dial(from, to, delay, p.Small), dialler
		conn.oneOff = oneOff
	}
	if conn.failsAt != 0 {
		return false
	}
	size := min(len(p.Payload)+frameOverhead, conn.packet)
	if !c.net.faults[c.net.link(from, to)].fits(size) || c.net.dropsAll(from, to, side) {
		conn.hung[side] = true
	}
	conn.use(side, c.now) // a write succeeds as long as the socket's buffer has room
	if conn.hung[side] {
		return false
	}
	conn.use(1-side, c.now.Add(delay))
	if reuse.IsData(p.Payload) {
		c.noteData(from, to, conn)
	}
	return true
}

func (conn *connection) use(side int, at member.Time) {
	idle := idleDialled
	if side == acceptor {
		idle = idleAccepted
	}
	conn.idleAt[side] = max(conn.idleAt[side], at.Add(idle))
}

// keepOpen notes when a frame arrives that has waited for a link. Its connection is in use until then, and the reply needs no other.
func (c *Cluster) keepOpen(from, to int, arrival member.Time) {
	conn := c.net.connections[c.net.link(from, to)]
	if theirs := c.net.connections[c.net.link(to, from)]; conn == nil || (theirs != nil && theirs.opened > conn.opened) {
		conn = theirs
	}
	if conn != nil {
		conn.use(dialler, arrival)
		conn.use(acceptor, arrival)
	}
}

// dropsAll reports whether a fault drops all segments of a connection, of which from is the side.
func (net *network) dropsAll(from, to, side int) bool {
	if side == acceptor {
		from, to = to, from
	}
	f := net.faults[net.link(from, to)]
	return f.TCP == TCPDropped || f.NAT
}

// openConnection returns the newest connection that one node has with another, and the side of that node
// in it. It returns nil if there is none.
func (c *Cluster) openConnection(from, to int) (*connection, int) {
	own, theirs := c.stillOpen(from, to, dialler), c.stillOpen(to, from, acceptor)
	if own == nil || theirs != nil && theirs.opened > own.opened {
		return theirs, acceptor
	}
	return own, dialler
}

// stillOpen returns the connection that one node has opened to another, if a side takes it for open.
func (c *Cluster) stillOpen(from, to, side int) *connection {
	link := c.net.link(from, to)
	conn := c.net.connections[link]
	if conn == nil || conn.failsAt != 0 {
		return nil
	}
	ended := func(side, node int) bool { return c.now >= conn.idleAt[side] || conn.life[side] != c.nodes[node].life }
	closed := [2]bool{ended(dialler, from), ended(acceptor, to)}
	told := closed[1-side] && !c.net.dropsAll(from, to, dialler)
	if closed[side] || told || c.net.faults[link].TCP == TCPRefused {
		return nil
	}
	return conn
}

// dial opens a connection, or returns the dial that is under way. delay is how long the first frame
// would take.
func (c *Cluster) dial(from, to int, delay time.Duration, small bool) *connection {
	packet := ethernetMTU
	if small {
		packet = smallMTU
	}
	link := c.net.link(from, to)
	conn := c.net.connections[link]
	if conn == nil {
		conn = new(connection)
		c.net.connections[link] = conn
	}
	if c.now < conn.failsAt && conn.life[dialler] == c.nodes[from].life && conn.packet <= packet {
		return conn
	}
	*conn = connection{opened: c.now, packet: packet, life: [2]uint64{c.nodes[from].life, c.nodes[to].life}}
	c.shakeHands(from, to)
	there, back := c.net.faults[link], c.net.faults[c.net.link(to, from)]
	// A host refuses before the handshake, whose size then does not matter.
	stalls := c.nodes[to].machine != nil && (!there.fits(packet) || !back.fits(packet))
	switch {
	case there.TCP == TCPRefused:
		conn.failsAt = c.now.Add(delay / 2)
		c.refuseStream(from, to, delay/2)
	case there.TCP != 0 || there.NAT || stalls:
		conn.failsAt = c.now.Add(dialTimeout)
		c.breakStream(from, to, dialTimeout)
	}
	return conn
}

// What each end sends to open and to close a connection, with the headers of the packets.
const (
	handshakePackets = 7
	handshakeBytes   = 2500
)

// shakeHands lets a new connection take its time of the processors and of the links of two nodes.
func (c *Cluster) shakeHands(from, to int) {
	if c.net.flowOn[c.net.link(from, to)] != nil || c.net.flowOn[c.net.link(to, from)] != nil {
		return // a real connection is not idle while its frames wait for a link
	}
	if c.nodes[to].machine == nil || !c.net.open(from, to) {
		return
	}
	c.stats.Connections++
	c.nodes[from].chargeHandshake()
	c.nodes[to].chargeHandshake()
	if a, b := c.net.limited[from], c.net.limited[to]; (a != nil && a.handshakes) || (b != nil && b.handshakes) {
		c.net.transmit(c.now, from, to, handshakeBytes, false)
		c.net.transmit(c.now, to, from, handshakeBytes, false)
	}
}

// knock tells a node if no connection to an address can be made. A knock has no handshake, so it
// gets through a proxy without a target, and where large packets are lost.
func (c *Cluster) knock(from int, addr netip.AddrPort) {
	to, known := c.addrs[addr]
	if !known {
		return
	}
	fault, down := c.net.faults[c.net.link(from, to)], c.nodes[to].machine == nil
	cut := !c.net.open(from, to) || !c.net.open(to, from) || c.meddlerCuts(from, to)
	switch {
	case !cut && (fault.TCP == TCPRefused || down && c.net.model.Refuse):
		c.refuseStream(from, to, 2*c.net.model.Latency)
	case cut || down || fault.TCP == TCPDropped || fault.NAT:
		c.breakStream(from, to, knockTimeout)
	}
}

// closeHung forgets the connections between two nodes that hang or wait for their dial to fail.
func (net *network) closeHung(a, b int) {
	for _, link := range []int{net.link(a, b), net.link(b, a)} {
		conn := net.connections[link]
		if conn != nil && (conn.failsAt != 0 || conn.hung != [2]bool{}) {
			delete(net.connections, link)
		}
	}
}

// disconnect forgets the connections between two nodes.
func (net *network) disconnect(a, b int) {
	delete(net.connections, net.link(a, b))
	delete(net.connections, net.link(b, a))
}
