package writes

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/writes/internal/sender"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is what a [Broadcaster] needs of other parts.
type Node interface {
	sender.Node

	// OnWrite notes a write of a shared fact, which waits to be broadcast, and its size.
	OnWrite(now member.Time, seq uint64, bytes int)
	// OnEvent takes a query of another member, or a receipt or an answer for the present epoch of this node.
	OnEvent(now member.Time, e *effect.Event)
	// OnEpoch notes that the writes of this node are numbered anew.
	OnEpoch(now member.Time)

	// OnMetaWrite, OnState and OnAdvert take metadata that its owner has broadcast.
	OnMetaWrite(now member.Time, from effect.Peer, f *wire.MetaWrite)
	OnState(now member.Time, from effect.Peer, s *wire.State, hops uint8)
	OnAdvert(now member.Time, from effect.Peer, a *wire.Advert)
}

// Config has what a [Broadcaster] needs. All fields are required.
type Config struct {
	Node     Node
	Swim     *swim.Machine
	Facts    *facts.Store
	Metadata *metadata.Store
	Control  Congestion
	// Broadcast has what all broadcast machines of this node have in common. [New] sets the rest.
	Broadcast broadcast.Config
}

// Broadcaster sends the writes of this node, and takes those of others.
type Broadcaster struct {
	node       Node
	swim       *swim.Machine
	facts      *facts.Store
	metadata   *metadata.Store
	control    Congestion
	broadcasts *broadcast.Machine
	out        effect.Out   // the packets and events of the broadcast machine
	epoch      member.Epoch // of this node

	sender        *sender.Sender
	link          link
	metadataBatch metadataBatch
	verifier      verifier
	malformed     uint64 // broadcasts that could not be decoded

	// Reused.
	mark  wire.WriteBroadcasts
	write wire.MetaWrite
	state wire.State
}

const (
	// Topic is the topic of writes of shared facts, and of questions about them.
	Topic = "w"
	// metaTopic is the topic of writes of metadata.
	metaTopic = "m"
)

// New returns a broadcaster. Its broadcast machine has the timing of messages, but keeps writes for a
// shorter time, and sends no digests of what was heard: comparing roots serves the same purpose.
func New(now member.Time, cfg Config) *Broadcaster {
	b := cfg.Broadcast
	w := &Broadcaster{node: cfg.Node, swim: cfg.Swim, facts: cfg.Facts, metadata: cfg.Metadata, control: cfg.Control}
	b.Out, b.Take, b.Laggards = &w.out, w.take, w.node.Laggards
	b.Timing.Window, b.Timing.HeardDelay = sender.Retention, -1
	b.Limits = broadcast.Limits{MessageSize: sender.BroadcastMax, WindowBytes: sender.WindowMax, InFlightBytes: sender.WindowMax}
	b.Batched = true
	b.Acked = w.onAck
	b.PayloadMax -= markSize
	b.Sums = true
	b.Superseded = func(now member.Time) bool {
		_, coming := w.facts.Coming(now)
		return coming > 0
	}
	w.broadcasts = broadcast.New(now, b)
	w.link = link{head: newHead(wire.Content{Topic: []byte(Topic)}), broadcasts: w.broadcasts, verifier: &w.verifier}
	w.sender = sender.New(sender.Config{Link: &w.link, Node: w.node, Store: w.facts})
	// Writes of metadata are ordered, since a member can apply one only after the previous one.
	w.metadataBatch.head = newHead(wire.Content{Topic: []byte(metaTopic), Ordered: true})
	return w
}

// Broadcasts returns the machine that takes the messages which follow the mark write-broadcasts in a payload.
func (w *Broadcaster) Broadcasts() *broadcast.Machine { return w.broadcasts }

// Malformed returns how many broadcasts could not be decoded.
func (w *Broadcaster) Malformed() uint64 { return w.malformed }

// markSize is the length of an encoded [wire.WriteBroadcasts].
const markSize = 2

// Arriving reports whether a burst of broadcasts, which may hold writes, is arriving.
func (w *Broadcaster) Arriving(now member.Time) bool { return w.broadcasts.Backlogged(now) }

// Deadline returns when Publish or Tick has something to do.
func (w *Broadcaster) Deadline() member.Time {
	return min(w.broadcasts.Deadline(), w.sender.Deadline(), w.metadataBatch.due(), w.verifier.due.Deadline())
}

// Publish publishes the batches that are due. Tick or Flush must follow, which send them.
func (w *Broadcaster) Publish(now member.Time) {
	w.sender.Publish(now, w.network(now))
	w.publishMetadata(now)
	w.readBack(now)
}

// Tick sends what was published, and repeats what is overdue.
func (w *Broadcaster) Tick(now member.Time) { w.broadcasts.Tick(now) }

// Flush sends what was published, but lets no timeout expire.
func (w *Broadcaster) Flush(now member.Time) { w.broadcasts.Flush(now) }

// DeliverEvents gives the events of the broadcasts to [Node.OnEvent]: receipts for the writes of this node, and
// questions about writes with their answers.
func (w *Broadcaster) DeliverEvents(now member.Time) {
	for i := range w.out.Events {
		e := &w.out.Events[i]
		if e.Kind == effect.ReceiptUpdated && e.Epoch == w.epoch {
			w.sender.OnReceipt(now, e)
			w.onReceipt(now, e)
		}
		if e.Kind == effect.QueryReceived || e.Epoch == w.epoch { // in another epoch, the number belongs to another broadcast
			w.node.OnEvent(now, e)
		}
	}
	clear(w.out.Events)
	w.out.Events = w.out.Events[:0]
	w.verify(now)
}

// OnMember handles news of a member. Unlike the broadcast machine of messages, that of writes is not
// told when a member dies or returns. It need not recover what was missed in between, since members
// find missing writes by comparing roots.
func (w *Broadcaster) OnMember(now member.Time, e *effect.Event) {
	switch e.Kind {
	case effect.Paused:
		w.OnPause()
	case effect.ProbeAcked:
		w.broadcasts.OnProbe(e.ID)
	case effect.MemberForgotten:
		w.broadcasts.Forget(now, e.ID)
	}
}

// take applies the writes of a broadcast. It reports whether readers on this node now find all of
// them, which the receipt then says. Other members get them from the broadcast itself.
func (w *Broadcaster) take(now member.Time, e *effect.Event) bool {
	w.sender.OnForeignBatch(now, len(e.Value))
	found := true
	for batch := e.Value; len(batch) > 0; {
		t, body, rest, err := wire.Next(batch)
		shown := true
		switch {
		case err != nil:
		case e.Key == Topic && t == wire.TypeFactWrite:
			if len(batch) == len(e.Value) { // reused dots come first
				w.facts.SendBack(w.peer, body)
			}
			shown, err = w.facts.Take(now, body)
		case e.Key == metaTopic && t == wire.TypeMetaWrite:
			err = w.takeMetaWrite(now, e, body)
		case e.Key == metaTopic && t == wire.TypeState:
			err = w.takeState(now, e, body)
		case e.Key == metaTopic && t == wire.TypeAdvert:
			err = w.takeAdvert(now, e, body)
		}
		if err != nil {
			w.malformed++
			return false
		}
		found, batch = found && shown, rest
	}
	return found
}

// Send moves the packets of the broadcasts to the output of this step. Each begins with a
// [wire.WriteBroadcasts], which tells the receiver that they are not messages of applications.
func (w *Broadcaster) Send(now member.Time, to *effect.Out) {
	for i := range w.out.Sends {
		s := &w.out.Sends[i]
		to.Open(s.To, s.Addr, s.Lane)
		to.Add(&w.mark)
		to.AddEncoded(w.out.Parts(s))
	}
	w.out.Begin(now)
}

// Fill moves the next packet for the receiver of the datagram that was opened last into that datagram, if both fit
// into payloadMax. So the receiver wakes once, and before those that [Broadcaster.Send] serves.
func (w *Broadcaster) Fill(to *effect.Out, payloadMax int) {
	open := to.Last()
	i := slices.IndexFunc(w.out.Sends, func(s effect.Send) bool { return s.To == open.To && s.Addr == open.Addr && s.Lane == open.Lane })
	if i < 0 || open.Size()+markSize+w.out.Sends[i].Size() > payloadMax {
		return
	}
	to.Add(&w.mark)
	to.AddEncoded(w.out.Parts(&w.out.Sends[i]))
	w.out.Sends = slices.Delete(w.out.Sends, i, i+1)
}

// SetEpoch begins a new epoch of this node, in which its writes are numbered anew. It ends each step.
func (w *Broadcaster) SetEpoch(now member.Time, epoch member.Epoch) {
	if epoch != w.epoch {
		w.epoch = epoch
		w.sender.Reset()
		w.metadataBatch.empty()
		w.verifier = verifier{}
		w.node.OnEpoch(now)
		w.broadcasts.SetEpoch(now, epoch)
	}
	w.facts.Rewrite(now)
}
