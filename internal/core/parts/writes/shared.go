package writes

import (
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/writes/internal/sender"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// AddShared adds a write of a shared fact to the backlog. The next Publish sends what is due, so writes that are made
// together arrive together. It always reports true, as [facts.Config.Broadcast].
func (w *Broadcaster) AddShared(now member.Time, e *facts.Entry) bool {
	w.sender.Add(now, e)
	w.node.OnWrite(now, e.Dot().Seq, sender.SizeOf(e))
	return true
}

// Hurry lifts the limit of the send window, since this node is about to leave. What it has not sent by then is lost.
func (w *Broadcaster) Hurry() { w.sender.Hurry() }

// Probe publishes a broadcast without writes, and returns its number; 0 if there is no room.
func (w *Broadcaster) Probe(now member.Time) uint64 { return w.link.SendProbe(now, 0) }

// Backlogged reports whether writes of shared facts wait for room in the send window.
func (w *Broadcaster) Backlogged() bool { return w.sender.Backlogged() }

// HasLargeBacklog implements [facts.Config.LargeBacklog].
func (w *Broadcaster) HasLargeBacklog() bool { return w.sender.HasLargeBacklog() }

// Withheld implements [facts.Config.Withheld].
func (w *Broadcaster) Withheld() (first uint64, any bool) { return w.sender.Withheld() }

// network returns what the sender needs to know from congestion control and the member list.
func (w *Broadcaster) network(now member.Time) sender.Network {
	trip := w.control.Overall()
	return sender.Network{
		RoundTrip:   trip.Mean,
		Jitter:      trip.Deviation,
		SteadyDelay: w.control.SteadyDelay(now),
		Pause:       w.sharedPause(now),
		HasDelay:    w.control.HasDelay(),
		IsFull:      w.control.State(now) == congestion.Congested || w.control.IsOverloaded(now),
		IsAlone:     w.swim.Len() == 1,
	}
}

// link implements [sender.Link]. It encodes KV writes and probes, and gives them to the broadcast machine.
// The machine's only possible error is a lack of room, for which it returns the number 0.
//
// Invariant: the verifier learns of every batch of writes that is sent in its turn, and of no other broadcast.
type link struct {
	head       head
	broadcasts *broadcast.Machine
	verifier   *verifier
}

func (l *link) SendBatch(now member.Time, writes []*facts.Entry, bytes int) (number uint64, streamed bool) {
	content := l.encode(writes, bytes)
	number, _, err := l.broadcasts.PublishContent(now, content, len(content)-len(l.head))
	if err == nil && len(writes) > 0 {
		l.verifier.onSent(sentBatch{number, writes[0].Dot().Seq - 1, writes[len(writes)-1].Dot().Seq})
	}
	return number, len(content) > l.broadcasts.DatagramRoom()
}

func (l *link) SendAhead(now member.Time, writes []*facts.Entry, bytes int) uint64 {
	number, _, _ := l.broadcasts.PublishContent(now, l.encode(writes, bytes), bytes)
	return number
}

func (l *link) SendProbe(now member.Time, padding int) uint64 {
	content := l.head.begin(padding)
	if padding > 0 {
		content = wire.Append(content, &wire.Padding{Filler: make([]byte, padding)})
	}
	number, _, _ := l.broadcasts.PublishContent(now, content, padding)
	return number
}

// encode returns the content of a broadcast with some writes. The argument bytes is a hint for its size.
func (l *link) encode(writes []*facts.Entry, bytes int) []byte {
	content := l.head.begin(bytes)
	for _, e := range writes {
		content = e.AppendWrite(content)
	}
	return content
}
