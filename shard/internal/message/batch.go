package message

import (
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Verdict is a follower's answer about one shard.
type Verdict = byte

// The verdicts.
const (
	Accepted Verdict = iota
	Differs          // the follower needs a snapshot
	Refused          // the follower has a later term or something new, so the owner must claim the shard again
)

// Batch carries changes to one follower.
type Batch struct {
	Parts []Part
	// Saved is the last ticket up to which the sender's disk has all; see [Ack].
	Saved uint64
}

// Part is consecutive changes of one shard. Without changes, it only asks for a ticket.
type Part struct {
	Shard   int
	Term    Term
	Changes []replica.Change
}

// AppendTo encodes a batch.
func (batch *Batch) AppendTo(b []byte) []byte {
	b = field.AppendNumbers(b, batch.Saved)
	for _, p := range batch.Parts {
		b = field.AppendNumbers(field.AppendID(b, p.Term.Run), p.Term.N, uint64(p.Shard), uint64(len(p.Changes)))
		for _, c := range p.Changes {
			b = c.AppendTo(b)
		}
	}
	return b
}

// changeBytesMin is less than any encoded change takes. It bounds what a wrong count can make a reader allocate.
const changeBytesMin = 16

// ReadBatch decodes the rest of a message.
func ReadBatch(in *field.Bytes) (b Batch) {
	b.Saved = in.Number()
	for in.More() {
		p := Part{Term: Term{Run: in.ID(), N: in.Number()}, Shard: in.Index()}
		n := in.Index()
		p.Changes = make([]replica.Change, 0, min(n, len(in.Rest)/changeBytesMin))
		for ; n > 0 && in.Err == nil; n-- {
			p.Changes = append(p.Changes, replica.ReadChange(in))
		}
		b.Parts = append(b.Parts, p)
	}
	return b
}

// Ack answers a batch as soon as the follower has it in memory.
type Ack struct {
	Verdicts []Verdict // one for each part
	// Ticket is the place of the batch in the queue of the follower's disk. A later [Batch] of the follower says when
	// it is saved.
	Ticket uint64
}

// AppendTo encodes an ack.
func (a Ack) AppendTo(b []byte) []byte {
	b = field.AppendNumbers(b, a.Ticket)
	return append(b, a.Verdicts...)
}

// ReadAck decodes the rest of a message, with which the result shares its memory.
func ReadAck(in *field.Bytes) (a Ack) {
	a.Ticket = in.Number()
	a.Verdicts = in.Rest
	return a
}
