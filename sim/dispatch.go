package sim

import (
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/member"
)

// happen carries out an event of the queue.
func (c *Cluster) happen(at member.Time, e event) {
	c.now = at
	n := c.nodes[e.node]
	switch e.kind {
	case eventCall:
		f := c.calls[e.arg]
		c.calls[e.arg] = nil
		f()
	case eventShare:
		c.share()
	case eventTurn:
		c.turn(c.processors[e.arg])
	case eventWake:
		c.wake(n, e)
	case eventRedial: // a node that has started meanwhile refuses nothing
		e.kind, e.refused = eventBroken, c.nodes[e.from].machine == nil
		c.happen(at, e)
	case eventBroken:
		switch {
		case e.arg != n.life:
		case n.paused:
			n.waiting = append(n.waiting, e)
		default:
			c.Step(n.index, &core.Unreachable{Addr: c.nodes[e.from].addr, Refused: e.refused})
		}
	case eventProgress:
		c.onProgress(n, e)
	case eventDeliver:
		c.deliver(n, e)
	}
}

// wake runs the timers of a node that are due, unless the event is stale.
func (c *Cluster) wake(n *node, e event) {
	if n.machine == nil || e.arg != n.life || c.now != n.wakeAt || n.paused {
		return
	}
	if n.work.on != nil {
		c.scheduleTimer(n)
		return
	}
	if n.slow > 0 && !n.waking {
		n.waking = true
		n.wakeAt = c.occupy(n, n.slow)
		c.queue.Add(n.wakeAt, e)
		return
	}
	n.wakeAt, n.waking = 0, false
	c.Step(n.index, core.Tick{})
}

func (c *Cluster) deliver(n *node, e event) {
	e.data.arrived = min(e.data.arrived, c.now)
	closed := e.queued && e.arg != n.life // it has waited in the socket of an earlier process
	if e.queued && !closed {
		n.queued--
	} else if !e.queued && c.takesTime(n) && n.machine != nil && !n.paused && c.net.open(int(e.from), n.index) {
		c.enqueue(n, e)
		return
	}
	switch {
	case closed || n.machine == nil || !c.net.open(int(e.from), n.index) || !n.meant(&e):
		c.stats.Lost++
		c.recycle(e.data)
	case n.paused:
		e.queued = false
		n.waiting = append(n.waiting, e)
	case n.work.on != nil:
		e.queued = false
		c.await(n, e)
	default:
		c.receiveNow(n, e)
	}
}

// receiveNow gives a delivery to the machine of a node.
func (c *Cluster) receiveNow(n *node, e event) {
	from := c.nodes[e.from]
	c.trace.note(c.now, n.index, byte('d'+e.data.lane), e.data.payload)
	if c.listener != nil {
		c.listener.Receiving(n.index, c.Now(), int(e.from), e.data.payload)
	}
	c.receive = core.Receive{
		From:    core.Peer{ID: from.id, Addr: from.addr, Lane: e.data.lane},
		Payload: e.data.payload,
	}
	if e.data.lane == core.Datagram {
		c.receive.Waited = c.now.Sub(e.data.arrived)
	}
	c.Step(n.index, &c.receive)
	c.recycle(e.data)
}

// meant reports whether the node that a payload reached can open it. It cannot if the payload was
// sealed for a node that had this address before.
func (n *node) meant(e *event) bool { return e.data.to.IsZero() || e.data.to == n.id }

// apply sends the packets of a step, and reports its events.
func (c *Cluster) apply(n *node, out *core.Output) {
	out.Join()
	n.charge(len(out.Packets))
	for i := range out.Packets {
		p := &out.Packets[i]
		if p.Knock {
			c.knock(n.index, p.Addr)
			continue
		}
		n.sent.add(p)
		if p.Lane == core.Stream {
			c.stats.Frames++
			c.stats.FrameBytes += uint64(len(p.Payload))
		} else {
			c.stats.Packets++
			c.stats.Bytes += uint64(len(p.Payload))
		}
		if to, ok := c.addrs[p.Addr]; ok && to != n.index {
			c.send(n.index, to, p)
		}
	}
	for i := range out.Events {
		c.note(n, &out.Events[i])
	}
	if n.app != nil {
		n.app.settle()
	}
	if n.journal != nil {
		n.saveInBackground()
	}
	if out.Save {
		c.save(n)
	}
	if c.opts.Watch != nil {
		c.opts.Watch.Stepped(n.index, c.Now(), out)
	}
	c.arm(n)
}

// arm schedules the node's next wake-up. An earlier one that is still scheduled finds wakeAt
// changed and does nothing. A frozen node is armed when it resumes, since its clock may stand
// still.
func (c *Cluster) arm(n *node) {
	if n.waking || n.paused {
		return
	}
	due := min(n.machine.Deadline(), n.publishers.Deadline(n.clock.read(c.now), n.machine))
	if at := max(n.clock.when(due), c.now); at != n.wakeAt {
		n.wakeAt = at
		c.queue.Add(at, event{kind: eventWake, node: int32(n.index), arg: n.life})
	}
}
