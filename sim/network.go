package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/member"
)

// Network describes latency, loss and duplication of packets. Shares are between 0 and 1, with a
// resolution of a millionth.
type Network struct {
	// Latency is the least time one way; Jitter is added evenly in [0, Jitter),
	// drawn for each packet, so packets overtake each other.
	Latency, Jitter time.Duration
	// Loss and Duplicate are shares of datagrams. A lost segment of a stream is
	// sent again and arrives late.
	Loss, Duplicate float64
	// Processing is the processor time of a node for each packet or frame that it sends or gets; 0:
	// none.
	Processing time.Duration
	// Refuse says that hosts outlive their nodes, and refuse streams to nodes that are down.
	// Without it a host fails with its node, and answers nothing.
	Refuse bool
}

// DefaultNetwork returns a quiet LAN: 0.2 to 0.8 ms one way, nothing lost.
func DefaultNetwork() Network {
	return Network{Latency: 200 * time.Microsecond, Jitter: 600 * time.Microsecond}
}

const (
	// retransmit is how much later a lost segment of a stream arrives (RFC 6298 section 2.4 sets
	// the least; Linux uses 200 ms).
	retransmit = 200 * time.Millisecond
	// retransmits bounds the losses of one frame in a row.
	retransmits = 6
	// brokenAfter is how long a stream across a cut hangs before its sender is
	// told: within the dial and handshake limit of the real driver.
	brokenAfter = 3 * time.Second
)

// delivery is a payload on its way.
type delivery struct {
	to      member.NodeID // the node that it is sealed for; zero: any node that answers
	lane    core.Lane
	payload []byte
	arrived member.Time // at the host of the receiver; member.Never before
}

// network is the state of the links.
type network struct {
	model Network
	loss  uint32 // millionths
	twice uint32
	cut   []bool              // [from*n+to]
	lossy map[int]uint32      // per link, millionths; 0 = the model's
	sent  []uint32            // packets so far, per link
	pipes map[int]member.Time // last arrival of a stream, per link: it keeps order
	n     int

	limited map[int]*limited // links that have a bandwidth, by node
	flows   []*flow          // in the order in which they began
	flowOn  map[int]*flow    // per link
	hungry  []*flow          // scratch

	faults      map[int]LinkFault   // per link; none is zero
	paths       map[int]Path        // per link; none is zero
	mapped      map[int]member.Time // per link with a NAT: until when datagrams pass
	connections map[int]*connection // per link, from the side that has dialled
	keepers     map[int]*keeper     // by node
	broken      map[int]member.Time // per link: when a meddler last lost a frame
}

func newNetwork(n int, model Network) *network {
	net := &network{
		n: n, cut: make([]bool, n*n), lossy: make(map[int]uint32),
		sent: make([]uint32, n*n), pipes: make(map[int]member.Time),
		faults: make(map[int]LinkFault), mapped: make(map[int]member.Time), connections: make(map[int]*connection),
		keepers: make(map[int]*keeper),
		broken:  make(map[int]member.Time), flowOn: make(map[int]*flow), paths: make(map[int]Path),
	}
	net.set(model)
	return net
}

func (net *network) set(model Network) {
	net.model = model
	net.loss, net.twice = millionths(model.Loss), millionths(model.Duplicate)
}

func millionths(share float64) uint32 { return uint32(min(max(share, 0), 1)*1_000_000 + 0.5) }

func (net *network) link(from, to int) int { return from*net.n + to }

// open reports whether packets pass from one node to another.
func (net *network) open(from, to int) bool { return !net.cut[net.link(from, to)] }

// send sends a payload. Whether a cut stops a packet is decided when it would arrive, so that a cut
// also stops packets under way.
func (c *Cluster) send(from, to int, p *core.Packet) {
	net := c.net
	link := net.link(from, to)
	net.sent[link]++
	f := fateOf(c.seed, from, to, uint64(net.sent[link]))
	delay := net.model.Latency + f.within(net.model.Jitter)
	work := c.workOn(c.nodes[from])
	var extra time.Duration
	if c.opts.Meddle != nil {
		var lost bool
		if p, extra, lost = c.meddle(from, to, p); lost {
			return
		}
	}
	late, inBurst := c.travel(from, to, p)
	work += late
	loss := net.loss
	if net.lossy[link] > 0 {
		loss = net.lossy[link]
	}
	if p.Lane == core.Stream {
		c.sendStream(from, to, p, work+5*delay+extra, loss, &f)
		return
	}
	wait, overflows := net.transmit(c.now, from, to, len(p.Payload), false)
	blocked := !net.passes(c.now, from, to, len(p.Payload))
	if f.hits(loss) || overflows || blocked || inBurst {
		c.stats.Lost++
		return
	}
	work += wait
	c.deliverAfter(work+delay+extra, from, to, p)
	if f.hits(net.twice) {
		c.deliverAfter(work+net.model.Latency+f.within(10*net.model.Jitter), from, to, p)
	}
}

// sendStream models a frame on a connection. delay includes two round trips to open the connection.
// Frames arrive in order; if a segment is lost, they are late. A cut in either direction breaks the
// connection.
func (c *Cluster) sendStream(from, to int, p *core.Packet, delay time.Duration, loss uint32, f *fate) {
	for range retransmits {
		if !f.hits(loss) {
			break
		}
		delay += retransmit
	}
	there := &c.nodes[to].id
	cut := !c.net.open(from, to) || !c.net.open(to, from)
	if !cut && !c.connect(from, to, p, delay) {
		c.stats.Lost++
		return
	}
	if c.net.model.Refuse && c.nodes[to].machine == nil && !cut {
		c.net.disconnect(from, to)
		if delay < retransmit {
			c.refuseStream(from, to, delay/2) // after the first of its round trips
		} else {
			c.queue.Add(c.now.Add(delay/2), event{kind: eventRedial, node: int32(from), from: int32(to), arg: c.nodes[from].life})
		}
		return
	}
	if cut || c.nodes[to].machine == nil || !p.To.IsZero() && p.To != *there {
		c.net.disconnect(from, to)
		c.breakStream(from, to, brokenAfter)
		return
	}
	if !c.overtake(from, to, p, delay) && !c.queueFrame(from, to, p, delay) {
		wait, _ := c.net.transmit(c.now, from, to, len(p.Payload), true)
		c.deliverFrame(delay+wait, from, to, c.deliveryOf(p))
	}
}

// deliverFrame lets a frame arrive after a delay, but not before those that were sent earlier.
func (c *Cluster) deliverFrame(delay time.Duration, from, to int, d *delivery) {
	link := c.net.link(from, to)
	at := max(c.now.Add(delay), c.net.pipes[link]+1)
	c.net.pipes[link] = at
	c.queue.Add(at, event{kind: eventDeliver, node: int32(to), from: int32(from), data: d})
}

// breakStream tells a sender after a while that its stream failed.
func (c *Cluster) breakStream(from, to int, delay time.Duration) {
	c.queue.Add(c.now.Add(delay), event{kind: eventBroken, node: int32(from), from: int32(to), arg: c.nodes[from].life})
}

// refuseStream tells a sender that the host of the other refuses its stream.
func (c *Cluster) refuseStream(from, to int, delay time.Duration) {
	c.queue.Add(c.now.Add(delay), event{kind: eventBroken, refused: true, node: int32(from), from: int32(to), arg: c.nodes[from].life})
}

func (c *Cluster) deliverAfter(delay time.Duration, from, to int, p *core.Packet) {
	c.queue.Add(c.now.Add(delay), event{kind: eventDeliver, node: int32(to), from: int32(from), data: c.deliveryOf(p)})
}

func (c *Cluster) deliveryOf(p *core.Packet) *delivery {
	d := c.newDelivery()
	d.to, d.lane, d.arrived = p.To, p.Lane, member.Never
	d.payload = append(d.payload[:0], p.Payload...)
	return d
}

// recycle keeps a delivery for reuse, unless it is large or enough are kept: a burst of joins would
// hold their memory for good.
func (c *Cluster) recycle(d *delivery) {
	const size, count = 4 << 10, 1 << 14
	if cap(d.payload) <= size && len(c.spare) < count {
		c.spare = append(c.spare, d)
	}
}

func (c *Cluster) newDelivery() *delivery {
	if n := len(c.spare); n > 0 {
		d := c.spare[n-1]
		c.spare = c.spare[:n-1]
		return d
	}
	return &delivery{}
}

// Cut stops all packets from some nodes to others, one way.
func (c *Cluster) Cut(from, to []int) { c.setCut(from, to, true) }

// CutBoth stops all packets between two groups.
func (c *Cluster) CutBoth(a, b []int) {
	c.setCut(a, b, true)
	c.setCut(b, a, true)
}

func (c *Cluster) setCut(from, to []int, cut bool) {
	for _, f := range from {
		for _, t := range to {
			if f != t {
				c.net.cut[c.net.link(f, t)] = cut
			}
		}
	}
}

// Mend ends the cut from some nodes to others, one way.
func (c *Cluster) Mend(from, to []int) { c.setCut(from, to, false) }

// Open reports whether no cut stops packets from one node to another.
func (c *Cluster) Open(from, to int) bool { return from == to || c.net.open(from, to) }

// Heal ends all cuts, all link faults, all paths and all loss of single links.
func (c *Cluster) Heal() {
	for link := range c.net.faults {
		c.net.setFault(link/c.net.n, link%c.net.n, LinkFault{})
	}
	clear(c.net.cut)
	clear(c.net.lossy)
	clear(c.net.paths)
}

// LossOn sets the share of datagrams lost from some nodes to others, one way,
// in place of the network's.
func (c *Cluster) LossOn(from, to []int, share float64) {
	for _, f := range from {
		for _, t := range to {
			if f != t {
				c.net.lossy[c.net.link(f, t)] = max(millionths(share), 1)
			}
		}
	}
}

// LossOff gives the links from some nodes to others the network's loss again.
func (c *Cluster) LossOff(from, to []int) {
	for _, f := range from {
		for _, t := range to {
			delete(c.net.lossy, c.net.link(f, t))
		}
	}
}

// Network returns the present settings for all packets.
func (c *Cluster) Network() Network { return c.net.model }

// SetNetwork changes the settings for all packets from now on.
func (c *Cluster) SetNetwork(model Network) { c.net.set(model) }
