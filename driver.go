package hearsay

import (
	"fmt"
	"net/netip"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/drops"
	"github.com/hearsay-gossip/hearsay/internal/eventlog"
	"github.com/hearsay-gossip/hearsay/internal/feed"
	"github.com/hearsay-gossip/hearsay/internal/membership"
	"github.com/hearsay-gossip/hearsay/internal/misplaced"
	"github.com/hearsay-gossip/hearsay/internal/outgoing"
	"github.com/hearsay-gossip/hearsay/internal/streams"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// driver owns the protocol of a node. It has one goroutine with one select, and no lock. It
// never waits for anything else, so that its answers to peers are not late.
type driver struct {
	protocol
	node *Node
	box  *seal.Box

	receive core.Receive // reused
	sealed  []byte       // the datagram being sent, reused
	slack   effect.Slack // of sealed
	timer   *time.Timer
	armed   core.Time // when timer fires; never if it has

	// The parts. Each uses only some of those above it, and alone changes its fields.
	eventLog     eventlog.Log
	members      *membership.Publisher
	joins        joins        // driver_join.go
	underway     underway     // driver_underway.go
	replications replications // driver_replications.go
	outgoing     outgoing.Queue
	misplaced    misplaced.Watch
	place        place  // driver_address.go
	clocks       clocks // driver_clocks.go
	drops        drops.Watch
	counts       counts // driver_stats.go
	journal      view.Journal

	messages  feed.Batch[Message]
	questions feed.Batch[Question]

	nextFacts core.Time

	// twin is where another process was seen last that runs with the key of this node.
	twin     netip.AddrPort
	twinSeen core.Time
	freed    uint64 // [core.Machine.Freed] as of the last step
}

const (
	// batchMax is how many datagrams, frames and commands are taken before what
	// they caused is sent: more than arrive in batchTime.
	batchMax = 256

	// batchTime is how long a batch may take, and so how long its first answer may wait. With
	// shorter batches a busy node would put fewer messages into each datagram. Longer ones would
	// look like a slower network to peers that wait for acks.
	batchTime = 2 * time.Millisecond

	// inboxBusy is how many datagrams must wait for the node before it stops letting other
	// goroutines run first.
	inboxBusy = 32

	// drainTime replaces batchTime when the timer of the machine has fired. The machine may then
	// declare that a peer did not answer, which is wrong if the answer is still unread. That
	// happens on hosts with too much to do. With batchTime instead, 100 nodes on a host with a
	// load average of 15 had 13,469 suspicions within a minute.
	drainTime = 250 * time.Millisecond
)

// serve runs f in a goroutine of its own. Until f returns, the driver runs the commands that f
// gives to the node, and receives nothing.
func (d *driver) serve(f func()) {
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		f()
	}()
	for {
		select {
		case command := <-d.node.commands:
			d.runCommand(command)
		case <-returned:
			return
		case <-d.node.ctx.Done(): // f waits for the end of the node
			return
		}
	}
}

// run drives the machine until the node is closed. If something panics, the node stops, and the
// program that embeds it goes on.
func (d *driver) run() {
	n := d.node
	defer n.stop()
	defer func() {
		if r := recover(); r != nil {
			n.fail(fmt.Errorf("node stopped after a panic: %v\n%s", r, debug.Stack()))
		}
	}()
	d.joins.seed(d.now())
	for d.flush(); ; d.flush() {
		begun, limit := d.now(), batchTime
		select {
		case p := <-n.inbox:
			d.receiveDatagram(p)
		case f := <-n.frames:
			d.receiveFrame(f)
		case command := <-n.commands:
			d.runCommand(command)
		case <-n.reports.Some():
			n.reports.Schedule(d.now())
		case <-d.timer.C:
			d.armed, limit = member.Never, drainTime
		case <-n.ctx.Done():
			return
		}
		d.drain(begun.Add(limit))
		d.takeReports()
		d.outgoing.Retry()
		switch {
		case d.armed == member.Never: // answers that were waiting have been read by now
			d.tick()
		case d.machine.Deadline() <= d.now(): // first send what the batch has caused, in as few packets as possible
			d.step(core.Flush{})
		}
	}
}

// drain takes what is waiting, up to a batch. It lets other goroutines of the process run in
// between, since each datagram may cost a signature check. Where many nodes share a machine, the
// handshakes of one must not wait for whole batches of all others. When 300 nodes joined one seed
// on two busy cores, all views were full after 6 s and 10 s of CPU time. Without this it took 58
// s and 39 s of CPU time, and live nodes were declared dead 253 times. A node with much to read
// does not let others run first, since they are waiting for its answers.
func (d *driver) drain(until core.Time) {
	for taken := 0; taken < batchMax && d.now() < until; taken++ {
		select {
		case p := <-d.node.inbox:
			if len(d.node.inbox) < inboxBusy {
				runtime.Gosched()
			}
			d.receiveDatagram(p)
		case f := <-d.node.frames:
			d.receiveFrame(f)
		case command := <-d.node.commands:
			d.runCommand(command)
		default:
			return
		}
	}
}

// runCommand runs a command and then lets its caller run. So commands that a program gives in a
// loop end up in one batch.
func (d *driver) runCommand(command func(*driver)) {
	command(d)
	runtime.Gosched()
}

func (d *driver) receiveDatagram(p *packet) {
	d.misplaced.Heard(p.from)
	d.take(p.from, p.payload)
	p.payload = nil
	packets.Put(p)
}

// receiveFrame takes a payload from a stream. An accepted stream comes from a port where nobody
// listens, so the address in the peer's record is used in its place.
func (d *driver) receiveFrame(f streams.Frame) {
	if v, known := d.machine.Lookup(f.Peer); known {
		f.Addr = v.Addr
	}
	d.take(core.Peer{ID: f.Peer, Addr: f.Addr, Lane: core.Stream}, f.Payload)
}

// take gives a payload to the machine. If the machine drops a part of it, that is attributed to
// the sender.
func (d *driver) take(from core.Peer, payload []byte) {
	d.drops.Attribute(core.Peer{}) // earlier drops are not of this peer
	d.receive = core.Receive{From: from, Payload: payload}
	d.step(&d.receive)
	d.receive.Payload = nil
	d.drops.Attribute(from)
}

// takeReports gives the reports to the machine, if it is time to.
func (d *driver) takeReports() {
	for peer, tally := range d.node.reports.Take(d.now()) {
		outcome, context := tally.Outcome()
		d.counts.reports[outcome]++
		d.step(&core.Report{Peer: peer, Outcome: outcome, Context: context})
	}
}

func (d *driver) tick() {
	now := d.now()
	d.clocks.compare(now)
	d.step(core.Tick{})
	d.joins.seed(now)
	d.place.look(now)
	d.misplaced.Look(now)
	d.drops.Look(now)
}

// step gives one input to the machine, and does what the machine asks for.
func (d *driver) step(in core.Input) {
	now := d.now()
	out := d.machine.Step(now, in)
	if len(out.Packets) > 0 { // they may tell others of facts that readers here do not see yet
		d.publishFacts()
	}
	for i := range out.Packets {
		if p := &out.Packets[i]; p.Lane == core.Stream {
			d.node.streams.Send(p.To, p.Addr, p.Payload, p.Tail)
		} else {
			d.sendDatagram(now, p)
		}
	}
	effect.Trim(&d.slack, now, &d.sealed)
	for i := range out.Events {
		d.onEvent(&out.Events[i])
	}
	if freed := d.machine.Freed(); freed != d.freed {
		d.freed = freed
		d.node.valve.Open()
	}
}

// flush publishes what has changed, and sets the timer.
func (d *driver) flush() {
	now := d.now()
	due := d.machine.Deadline()
	due = min(due, d.members.Flush(now), d.joins.seeding.Next(), d.place.next, d.node.reports.Next())
	if dirty := d.machine.SharedEdition() != (replica{d.node}).Shared().Edition(); dirty && now < d.nextFacts {
		due = min(due, d.nextFacts)
	} else if dirty {
		d.nextFacts = now.Add(factsInterval)
		d.publishFacts()
	}
	d.replications.look()
	d.messages.Deliver()
	d.questions.Deliver()
	// Moving the timer costs less than a needless wake-up, for example at the end of a probe that
	// was answered.
	if due != d.armed {
		d.armed = due
		d.timer.Reset(due.Sub(now))
	}
}
