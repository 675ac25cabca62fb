package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/netpath"
	"github.com/hearsay-gossip/hearsay/internal/core"
)

// Path makes one direction of a link late or lossy, however little the cluster sends. It adds to the [Network]. The
// zero value adds nothing.
type Path struct {
	// Delay is added to each packet, as by a longer route.
	Delay time.Duration
	// Queue is the length of a queue that foreign traffic fills. The wait in it rises from half of that to all of
	// it, every 8 s.
	Queue time.Duration
	// Spike is the mean extra delay during a spike. Each sender has one in 20 s, which lasts 1 to 4 s.
	Spike time.Duration
	// Burst is the mean length of the bursts in which a sender loses all packets. They take 5 % of the time.
	Burst time.Duration
}

// SetPath replaces the path from some nodes to others, one way. The zero value ends it, and so does [Cluster.Heal].
func (c *Cluster) SetPath(from, to []int, p Path) {
	for _, a := range from {
		for _, b := range to {
			if link := c.net.link(a, b); a == b || p == (Path{}) {
				delete(c.net.paths, link)
			} else {
				c.net.paths[link] = p
			}
		}
	}
}

// Path returns what [Cluster.SetPath] has set from one node to another.
func (c *Cluster) Path(from, to int) Path { return c.net.paths[c.net.link(from, to)] }

// SetPath replaces the path from some nodes to others, one way. The zero value ends it, and so does [Lab.Heal].
func (l *Lab) SetPath(from, to []int, p Path) {
	l.t.Helper()
	l.check(from...)
	l.check(to...)
	l.cluster.SetPath(from, to, p)
}

// travel returns the delay that its path adds to a packet, and whether a burst loses it. A frame is sent again
// until the burst is over, and takes two round trips more if it needs a new connection, or one for a kept connection.
func (c *Cluster) travel(from, to int, p *core.Packet) (delay time.Duration, lost bool) {
	if len(c.net.paths) == 0 {
		return 0, false
	}
	there, back := netpath.Path(c.Path(from, to)), netpath.Path(c.Path(to, from))
	delay, lost = there.At(c.seed, from, c.Now())
	if p.Lane == core.Datagram {
		return delay, lost
	}
	if conn, _ := c.openConnection(from, to); conn == nil || p.Fresh || p.To.IsZero() {
		reply, _ := back.At(c.seed, to, c.Now())
		trip := delay + reply
		delay += trip
		if kept, _ := c.keptConnection(from, to); kept == nil || p.Fresh || p.To.IsZero() {
			delay += trip
		}
	}
	var waited time.Duration
	for lost {
		waited = 2*waited + retransmit
		_, lost = there.At(c.seed, from, c.Now()+waited)
	}
	return waited + delay, false
}
