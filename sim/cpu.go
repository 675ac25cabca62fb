package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// CPU is the processors that some nodes share, or the quota of one node. The zero value has no limit.
type CPU struct {
	// Cores may be a fraction: 0.1 is a quota of 100 ms in each second.
	Cores float64
	// Packet is the CPU time to send or receive a packet, or to wake for a timer. Signature is that to make or verify a
	// signature, and Handshake that of TLS at each end of a new connection. 0 means the time that real nodes take.
	Packet, Signature, Handshake time.Duration
}

// These are the times of real nodes. In "hearsay bench cluster", 1,000 idle nodes each handle five packets or timers per
// second, and together use 25% to 50% of a CPU; packetCPU follows from the 50%. The other two times come from
// "go test ./seal -bench 'Verify|Handshake'". handshakeCPU excludes the seven packets of a handshake.
const (
	packetCPU    = 100 * time.Microsecond
	signatureCPU = 50 * time.Microsecond
	handshakeCPU = 500 * time.Microsecond
)

// A node reads turnPayloads in a turn if others wait, since the real driver then lets them run. Otherwise it
// reads a batch.
const (
	turnPayloads  = 2
	batchPayloads = 256
)

// processors serve nodes one turn after the other. Those whose timer has fired go first, as in Go's scheduler,
// so under overload a node may give up on an answer that waits in its socket.
type processors struct {
	CPU
	index           uint64 // in Cluster.processors
	timers, readers []*node
	busy            bool // an eventTurn is scheduled
}

// work is what a node has to do on shared processors.
type work struct {
	on     *processors // nil if its CPU has no limit
	inbox  []event     // deliveries
	listed bool        // in on.readers
	owed   time.Duration
	signed int // keys.uses, as far as it is in owed
}

// ShareCPU lets some nodes run on the same processors from now on. Their packets and timers wait for their turn.
// Datagrams are lost if more of them wait than fit into a socket.
func (c *Cluster) ShareCPU(nodes []int, cpu CPU) {
	var on *processors
	if cpu.Cores > 0 {
		cpu.Packet = cmp.Or(cpu.Packet, packetCPU)
		cpu.Signature = cmp.Or(cpu.Signature, signatureCPU)
		cpu.Handshake = cmp.Or(cpu.Handshake, handshakeCPU)
		on = &processors{CPU: cpu, index: uint64(len(c.processors))}
		c.processors = append(c.processors, on)
	}
	for _, i := range nodes {
		n := c.nodes[i]
		for _, e := range n.work.inbox {
			c.queue.Add(c.now, e)
		}
		n.work = work{on: on, signed: n.keys.uses}
		if n.machine != nil && !n.paused {
			n.wakeAt, n.waking = 0, false
			c.arm(n)
		}
	}
}

// ShareCPU lets some nodes run on the same processors from now on. The zero value ends the limit.
func (l *Lab) ShareCPU(nodes []int, cpu CPU) {
	l.t.Helper()
	for _, node := range nodes {
		l.check(node)
	}
	l.cluster.ShareCPU(nodes, cpu)
}

// await puts a delivery into the inbox of a node, or loses it.
func (c *Cluster) await(n *node, e event) {
	if len(n.work.inbox) >= backlog && e.data.lane == core.Datagram {
		c.stats.Lost++
		c.recycle(e.data)
		return
	}
	n.work.inbox = append(n.work.inbox, e)
	c.schedule(n)
}

// schedule gives a node a turn to read, if it has something to read.
func (c *Cluster) schedule(n *node) {
	if w := &n.work; !w.listed && len(w.inbox) > 0 && !n.paused {
		w.listed, w.on.readers = true, append(w.on.readers, n)
		c.startTurns(w.on)
	}
}

// scheduleTimer gives a node a turn to run its timers.
func (c *Cluster) scheduleTimer(n *node) {
	if n.waking { // it was armed twice for this instant
		return
	}
	on := n.work.on
	n.waking, on.timers = true, append(on.timers, n)
	c.startTurns(on)
}

func (c *Cluster) startTurns(on *processors) {
	if !on.busy {
		on.busy = true
		c.queue.Add(c.now, event{kind: eventTurn, arg: on.index})
	}
}

// turn serves the first node that waits. The processors are busy with that until the next turn.
func (c *Cluster) turn(on *processors) {
	queue, timer := &on.readers, len(on.timers) > 0
	if timer {
		queue = &on.timers
	}
	if len(*queue) == 0 {
		on.busy = false
		return
	}
	n := (*queue)[0]
	*queue = (*queue)[1:]
	var took time.Duration
	if w := &n.work; w.on == on {
		c.serve(n, timer)
		c.stats.CPU += w.owed
		took, w.owed = time.Duration(float64(w.owed)/on.Cores), 0
	}
	c.queue.Add(c.now.Add(took), event{kind: eventTurn, arg: on.index})
}

func (c *Cluster) serve(n *node, timer bool) {
	w, most := &n.work, 0
	if !timer {
		w.listed, most = false, turnPayloads
	}
	if n.machine == nil || n.paused {
		return
	}
	if !slices.ContainsFunc(w.on.readers, func(other *node) bool { return other != n }) {
		most = batchPayloads
	}
	for ; most > 0 && len(w.inbox) > 0; most-- {
		e := w.inbox[0]
		w.inbox = w.inbox[1:]
		w.owed += w.on.Packet
		c.receiveNow(n, e)
	}
	c.schedule(n)
	switch {
	case n.machine == nil: // a watcher has stopped it
	case timer:
		w.owed += w.on.Packet
		n.wakeAt, n.waking = 0, false
		if len(w.inbox) > 0 && n.machine.Overdue(n.clock.read(c.now)) {
			c.Step(n.index, &core.Unread{Waited: c.now.Sub(w.inbox[0].data.arrived)})
		}
		c.Step(n.index, core.Tick{})
	case n.clock.when(n.machine.Deadline()) <= c.now:
		c.Step(n.index, core.Flush{})
	}
}

// charge adds the packets and the signatures of a step to the CPU time of a node.
func (n *node) charge(packets int) {
	if w := &n.work; w.on != nil {
		w.owed += time.Duration(packets)*w.on.Packet + time.Duration(n.keys.uses-w.signed)*w.on.Signature
		w.signed = n.keys.uses
	}
}

func (n *node) chargeHandshake() {
	if w := &n.work; w.on != nil {
		w.owed += w.on.Handshake + handshakePackets*w.on.Packet
	}
}
