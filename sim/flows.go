package sim

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// flow is the frames that one node is sending to another, over at least one link with a bandwidth.
type flow struct {
	from, to int
	frames   []frame
	links    [2]*direction
	left     int64 // of all frames, in millionths of a byte
	sent     int64 // of the first frame

	reported     member.Time // when the first frame began, or its progress was last reported
	reportedSent int64       // sent at that time

	secondOpen, secondIdle member.Time // when a second connection is ready, and when it is closed; see overtake
}

type frame struct {
	*delivery
	size  int64         // in millionths of a byte
	delay time.Duration // from its last byte to its arrival
}

const (
	// shareEvery is the time between two rounds of [Cluster.share].
	shareEvery = 2 * time.Millisecond
	// sharePasses is how often a round hands out what flows could not use, because their other link is slower.
	sharePasses = 4
	millionth   = 1_000_000
)

// queueFrame adds a frame to its flow, and returns false if it need not wait for one.
func (c *Cluster) queueFrame(from, to int, p *core.Packet, delay time.Duration) bool {
	net := c.net
	f := net.flowOn[net.link(from, to)]
	if f == nil {
		if len(p.Payload) <= segment && !net.overflows(c.now, from) || net.directions(from, to) == [2]*direction{} {
			return false
		}
		if len(net.flows) == 0 {
			c.queue.Add(c.now.Add(shareEvery), event{kind: eventShare})
		}
		f = &flow{from: from, to: to, reported: c.now}
		net.flows, net.flowOn[net.link(from, to)] = append(net.flows, f), f
	}
	size := onWire(len(p.Payload)) * millionth
	f.frames, f.left = append(f.frames, frame{c.deliveryOf(p), size, delay}), f.left+size
	return true
}

// overtake sends a datagram beside a flow if it asks for a connection of its own, and reports whether it has.
func (c *Cluster) overtake(from, to int, p *core.Packet, delay time.Duration) bool {
	f := c.net.flowOn[c.net.link(from, to)]
	if f == nil || !p.Fresh || wire.Type(p.Payload[0]) != wire.TypeDetour {
		return false
	}
	if c.now >= f.secondIdle {
		const trips = 3 // of TCP, TLS and the proof of the key
		there, _ := c.net.transmit(c.now, from, to, handshakeBytes, true)
		back, _ := c.net.transmit(c.now, to, from, handshakeBytes, true)
		f.secondOpen = c.now.Add(trips * (there + back))
		c.stats.Connections++
	}
	opening := max(f.secondOpen.Sub(c.now), 0)
	if opening > dialTimeout {
		f.secondIdle = c.now.Add(dialTimeout)
		c.breakStream(from, to, dialTimeout)
		return true
	}
	f.secondIdle = c.now.Add(opening + idleDialled)
	wait, _ := c.net.transmit(c.now, from, to, len(p.Payload), true)
	c.deliverAfter(opening+wait+delay, from, to, p)
	return true
}

// share divides the bandwidth of one round among the flows, so that none could get more without taking from
// one that has less (max-min fairness).
func (c *Cluster) share() {
	net := c.net
	for _, f := range net.flows {
		f.links = net.directions(f.from, f.to)
		f.each(func(d *direction) {
			if d.round != c.now {
				d.round, d.spare, d.backlog = c.now, d.perRound()-d.packetsIn(c.now), 0
			}
			d.backlog += f.left
		})
	}
	for range sharePasses {
		net.sharePass()
	}
	net.flows = slices.DeleteFunc(net.flows, func(f *flow) bool {
		for len(f.frames) > 0 && f.sent >= f.frames[0].size {
			first := f.frames[0]
			f.frames, f.sent = f.frames[1:], f.sent-first.size
			f.reported, f.reportedSent = c.now, 0
			c.keepOpen(f.from, f.to, c.now.Add(first.delay))
			c.deliverFrame(first.delay, f.from, f.to, first.delivery)
		}
		if len(f.frames) == 0 {
			delete(net.flowOn, net.link(f.from, f.to))
		} else {
			c.reportProgress(f)
		}
		return len(f.frames) == 0
	})
	if len(net.flows) > 0 {
		c.queue.Add(c.now.Add(shareEvery), event{kind: eventShare})
	}
}

// reportProgress tells both ends if another segment of a slow frame has arrived, as the real driver does.
func (c *Cluster) reportProgress(f *flow) {
	if c.now.Sub(f.reported) < progressEvery || f.sent-f.reportedSent < segment*millionth {
		return
	}
	f.reported, f.reportedSent = c.now, f.sent
	at := c.now.Add(f.frames[0].delay)
	c.keepOpen(f.from, f.to, at)
	for _, ends := range [2][2]int{{f.to, f.from}, {f.from, f.to}} {
		c.queue.Add(at, event{kind: eventProgress, node: int32(ends[0]), from: int32(ends[1]), arg: c.nodes[ends[0]].life})
	}
}

// onProgress gives a report of progress to a node, if both ends still run and reach each other.
func (c *Cluster) onProgress(n *node, e event) {
	peer := c.nodes[e.from]
	running := e.arg == n.life && !n.paused && peer.machine != nil && !peer.paused
	if running && c.net.open(n.index, peer.index) && c.net.open(peer.index, n.index) {
		c.Step(n.index, &core.Progress{Peer: peer.id, Addr: peer.addr})
	}
}

// sharePass gives each flow an equal part of what its links have to spare.
func (net *network) sharePass() {
	hungry := net.hungry[:0]
	for _, f := range net.flows {
		wants := f.left > 0
		f.each(func(d *direction) { d.users, wants = 0, wants && d.spare >= millionth })
		if wants {
			hungry = append(hungry, f)
		}
	}
	for _, f := range hungry {
		f.each(func(d *direction) { d.users++; d.portion = d.spare / d.users })
	}
	for _, f := range hungry {
		part := f.left
		f.each(func(d *direction) { part = min(part, d.portion) })
		f.each(func(d *direction) { d.spare -= part })
		f.left, f.sent = f.left-part, f.sent+part
	}
	net.hungry = hungry
}

// each calls visit for the links of a flow that have a bandwidth.
func (f *flow) each(visit func(*direction)) {
	for _, d := range f.links {
		if d != nil {
			visit(d)
		}
	}
}

func (d *direction) perRound() int64 { return int64(d.Bandwidth) * shareEvery.Microseconds() }

// packetsIn returns how much of the round that ends now packets have taken.
func (d *direction) packetsIn(now member.Time) int64 {
	taken := min(d.owed, d.perRound())
	if d.packets.Add(shareEvery) < now { // the link has been idle since
		taken, d.owed = 0, 0
	}
	d.owed -= taken
	return taken
}
