package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// LinkFault makes one direction of a link fail in part, as firewalls, proxies and tunnels do. The zero
// value lets everything pass.
type LinkFault struct {
	// NoUDP drops all datagrams.
	NoUDP bool
	// TCP is what happens to connections that are opened in this direction. Those that the other side
	// opens carry frames both ways.
	TCP TCPFault
	// MTU is the size of the largest IPv4 packet that passes, headers included; 0 means any. Larger ones
	// are dropped without an ICMP error. Below 1,500, a connection hangs at its first full segment. No
	// new one can be opened by either side, since the TLS handshake has such segments. Connections that
	// stand in for UDP need only 1,280.
	MTU int
	// NAT lets only replies pass: datagrams for 30 s after the last one in the other direction, and
	// frames on connections that the other side has opened.
	NAT bool
}

// TCPFault is the way in which connections fail. The zero value means that they work.
type TCPFault uint8

// The ways in which connections fail.
const (
	// TCPRefused resets open connections and refuses new ones, as if no process listened.
	TCPRefused TCPFault = iota + 1
	// TCPDropped drops all segments. Open connections hang, and new ones time out after 5 s.
	TCPDropped
	// TCPStalled is a proxy whose target is dead. It accepts new connections and delivers nothing, so
	// their handshakes time out after 5 s. Connections from before it go on.
	TCPStalled
)

const (
	// natTimeout is how long a NAT remembers a datagram: nf_conntrack_udp_timeout of Linux.
	natTimeout = 30 * time.Second
	// datagramOverhead is what IPv4, UDP and the encryption of a known session add to a payload.
	datagramOverhead = 20 + 8 + 40
	// frameOverhead is what IPv4, TCP with timestamps, a TLS record and the length add to a frame.
	frameOverhead = 20 + 32 + 22 + 4
	// ethernetMTU is the size of a packet with a full segment.
	ethernetMTU = 1500
	// smallMTU is that size on a connection with small segments.
	smallMTU = 1280
)

// SetLinkFault replaces the fault of the links from some nodes to others, one way. To affect all that
// reaches a host, let from be all nodes. Packets that are under way are not affected.
func (c *Cluster) SetLinkFault(from, to []int, f LinkFault) {
	for _, a := range from {
		for _, b := range to {
			if a != b {
				c.net.setFault(a, b, f)
			}
		}
	}
}

// SetLinkFault replaces the fault of the links from some nodes to others, one way. To affect all that
// reaches a host, let from be all nodes. The zero value ends the fault, and so does [Lab.Heal].
func (l *Lab) SetLinkFault(from, to []int, f LinkFault) {
	l.t.Helper()
	l.check(from...)
	l.check(to...)
	l.cluster.SetLinkFault(from, to, f)
}

func (net *network) setFault(from, to int, f LinkFault) {
	link := net.link(from, to)
	if net.faults[link] == f {
		return
	}
	net.faults[link] = f
	if f == (LinkFault{}) {
		delete(net.faults, link)
	}
	net.closeHung(from, to)
}

// passes reports whether the faults let a datagram pass, and tells a NAT of it.
func (net *network) passes(now member.Time, from, to, size int) bool {
	if len(net.faults) == 0 {
		return true
	}
	link, back := net.link(from, to), net.link(to, from)
	if net.faults[back].NAT {
		net.mapped[back] = now.Add(natTimeout)
	}
	f := net.faults[link]
	unasked := f.NAT && now >= net.mapped[link]
	return !f.NoUDP && !unasked && f.fits(size+datagramOverhead)
}

// fits reports whether an IP packet of a size passes.
func (f LinkFault) fits(size int) bool { return f.MTU <= 0 || size <= f.MTU }

var tcpFaults = map[TCPFault]string{TCPRefused: "TCP refused", TCPDropped: "TCP dropped", TCPStalled: "TCP stalled"}

func (f LinkFault) describe() string {
	var parts []string
	if f.NoUDP {
		parts = append(parts, "no UDP")
	}
	if f.TCP != 0 {
		parts = append(parts, tcpFaults[f.TCP])
	}
	if f.MTU > 0 {
		parts = append(parts, fmt.Sprint("MTU ", f.MTU))
	}
	if f.NAT {
		parts = append(parts, "NAT")
	}
	return strings.Join(parts, ", ")
}
