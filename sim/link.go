package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Link is what connects one node to the network. The zero value has no limit.
type Link struct {
	// Bandwidth is in bytes a second, in each direction. Connections share it evenly, as with TCP.
	Bandwidth int
	// Queue is how long a packet may wait for the link; 0 means 50 ms. Streams keep the queue full
	// while they have data, and so delay datagrams by that much. Datagrams are lost if they alone
	// overfill it.
	Queue time.Duration
}

const (
	queueDefault = 50 * time.Millisecond
	// segment is the payload of a full TCP segment, and segmentHead what headers and encryption add to
	// it or to a datagram.
	segment, segmentHead = 1448, 66
)

// SetLink limits the link of a node from now on.
func (c *Cluster) SetLink(i int, l Link) { c.limit([]int{i}, l, false) }

// ShareLink puts some nodes behind one link from now on. All that they send passes it in one direction, and all that
// they get in the other, also if it is from each other. Unlike with SetLink, the handshakes of connections take
// bandwidth, too. The zero value ends the limit.
func (c *Cluster) ShareLink(nodes []int, l Link) { c.limit(nodes, l, true) }

func (c *Cluster) limit(nodes []int, l Link, handshakes bool) {
	if l.Bandwidth <= 0 {
		for _, i := range nodes {
			delete(c.net.limited, i)
		}
		return
	}
	if l.Queue <= 0 {
		l.Queue = queueDefault
	}
	if c.net.limited == nil {
		c.net.limited = make(map[int]*limited)
	}
	shared := &limited{up: direction{Link: l}, down: direction{Link: l}, handshakes: handshakes}
	for _, i := range nodes {
		c.net.limited[i] = shared
	}
}

// SetLink limits the link of a node from now on. The zero value ends the limit.
func (l *Lab) SetLink(node int, link Link) {
	l.t.Helper()
	l.check(node)
	l.cluster.SetLink(node, link)
}

// ShareLink puts some nodes behind one link from now on; see [Cluster.ShareLink].
func (l *Lab) ShareLink(nodes []int, link Link) {
	l.t.Helper()
	for _, node := range nodes {
		l.check(node)
	}
	l.cluster.ShareLink(nodes, link)
}

// limited is a link with a bandwidth.
type limited struct {
	up, down   direction
	handshakes bool // take bandwidth
	isUplink   bool // it connects a site to the others, so packets within the site do not pass it
}

// direction is one direction of a link. Packets go first, and streams share what they leave.
type direction struct {
	Link
	packets member.Time // when it will have sent its datagrams, and frames of one segment

	owed int64 // what these have taken and flows have not yet made room for

	// As of the last round of [Cluster.share]. Amounts are in millionths of a byte.
	round   member.Time
	spare   int64 // of this round's bandwidth
	users   int64 // flows that want more of it
	portion int64 // for each of them
	backlog int64 // what flows have yet to send
}

// transmit returns how long a packet takes to pass the links of two nodes, and whether it is lost. The
// slower link decides.
func (net *network) transmit(now member.Time, from, to, size int, stream bool) (wait time.Duration, lost bool) {
	for _, d := range net.directions(from, to) {
		if d == nil {
			continue
		}
		if !stream && d.packets.Sub(now) > d.Queue {
			return 0, true
		}
		wait = max(wait, d.pass(now, size))
	}
	return wait, false
}

// overflows reports whether a node is on a shared link whose queue is full. TCP then keeps even a small frame.
func (net *network) overflows(now member.Time, from int) bool {
	l := net.limited[from]
	return l != nil && l.handshakes && l.up.packets.Sub(now) > l.up.Queue
}

// directions returns the uplink of one node and the downlink of another; nil for one without a limit.
func (net *network) directions(from, to int) (both [2]*direction) {
	if l := net.limited[from]; l != nil && l.isUplink && l == net.limited[to] {
		return both
	}
	if l := net.limited[from]; l != nil {
		both[0] = &l.up
	}
	if l := net.limited[to]; l != nil {
		both[1] = &l.down
	}
	return both
}

func (d *direction) pass(now member.Time, size int) time.Duration {
	takes := time.Duration(onWire(size)) * time.Second / time.Duration(d.Bandwidth)
	if d.packets.Add(shareEvery) < now {
		d.owed = 0
	}
	d.packets, d.owed = max(d.packets, now), d.owed+onWire(size)*millionth
	ahead := d.packets.Sub(now)
	if full := d.spare <= d.perRound()/16; full && now.Sub(d.round) <= shareEvery {
		ahead = max(ahead, min(time.Duration(d.backlog/int64(d.Bandwidth))*time.Microsecond, d.Queue))
	}
	d.packets = d.packets.Add(takes)
	return ahead + takes
}

// onWire returns the bytes that a payload takes on a link.
func onWire(size int) int64 { return int64(size + (1+size/segment)*segmentHead) }
