package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// Meddler decides the fate of single packets, in addition to the [Network].
type Meddler interface {
	// Meddle is called once for each packet, when it is sent. The payload may only be read, and
	// only during the call.
	Meddle(from, to int, p *core.Packet) Fate
}

// Fate says what happens to a packet. The zero value changes nothing.
type Fate struct {
	// Lost datagrams vanish; a lost frame breaks its stream, with the frames that follow it at once.
	Lost bool
	// Refused: the host refuses the stream of a frame, as firewalls may. A datagram is lost.
	Refused bool
	// Delay is added to the latency of the network.
	Delay time.Duration
	// Copies are further arrivals of a datagram, as times after it was sent.
	Copies []time.Duration
	// Payload, if not nil, is what arrives in place of what was sent.
	Payload []byte
}

// cutter is a Meddler that cuts links, as that of the swarm does. A knock is no packet, so Meddle cannot stop it.
type cutter interface {
	// Cuts reports whether the link between two nodes is cut in either direction.
	Cuts(a, b int) bool
}

// meddlerCuts reports whether the Meddler lets no connection pass between two nodes.
func (c *Cluster) meddlerCuts(a, b int) bool {
	meddler, ok := c.opts.Meddle.(cutter)
	return ok && meddler.Cuts(a, b)
}

// meddle applies the fate of a packet. It returns the packet to deliver, its extra delay, and
// whether it is lost.
func (c *Cluster) meddle(from, to int, p *core.Packet) (*core.Packet, time.Duration, bool) {
	f := c.opts.Meddle.Meddle(from, to, p)
	if p.Lane == core.Datagram {
		for _, later := range f.Copies {
			c.deliverAfter(later, from, to, p)
		}
	}
	if link := c.net.link(from, to); p.Lane == core.Stream {
		f.Lost = f.Lost || c.net.broken[link] == c.now
		if f.Lost {
			c.net.broken[link] = c.now
		}
	}
	switch {
	case f.Refused && p.Lane == core.Stream:
		c.refuseStream(from, to, 2*(c.net.model.Latency+f.Delay))
	case f.Lost && p.Lane == core.Stream:
		c.breakStream(from, to, brokenAfter)
	case f.Lost || f.Refused:
		c.stats.Lost++
	}
	if f.Payload != nil {
		damaged := *p
		damaged.Payload = f.Payload
		p = &damaged
	}
	return p, f.Delay, f.Lost || f.Refused
}
