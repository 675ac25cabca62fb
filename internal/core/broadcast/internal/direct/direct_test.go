package direct

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// pair is a sender with one outbox, and the receiver of that outbox.
type pair struct {
	sender    Sender
	out       Outbox
	receiver  Receiver
	delivered int
}

func newPair() *pair {
	return &pair{sender: NewSender(Limits{Datagram: 1200, Count: 2, Bytes: 1 << 20}), receiver: NewReceiver(1<<20, 1<<20, new(drop.Counts))}
}

func (p *pair) start(size int) *Delivery {
	m := p.sender.NewMessage(1, make([]byte, size), size)
	p.sender.Start(&p.out, m)
	return p.out.Find(m.Seq())
}

func (p *pair) next(d *Delivery) wire.Direct { return p.out.Piece(d, p.out.TakePiece(d), 0) }

func (p *pair) receive(piece wire.Direct) wire.AckKind {
	content, ack, _ := p.receiver.Take(1, member.NodeID{1}, &piece)
	if content != nil {
		p.delivered++
	}
	return ack
}

// transfer sends the pieces of a delivery one at a time, until an ack decides the outcome. It returns how many it has sent.
func (p *pair) transfer(d *Delivery, receive func(sent int, piece wire.Direct) wire.AckKind) (outcome Outcome, sent int) {
	for ; outcome == Pending && sent < 100 && p.out.Ready(d.Lane(), 1<<20) == d; sent++ {
		outcome = p.out.OnAck(d, receive(sent, p.next(d)))
	}
	return outcome, sent
}

func TestRepeatedPiecesDeliverAMessageOnce(t *testing.T) {
	for _, size := range []int{10, 5000, 20 * wire.ChunkSize} {
		p := newPair()
		d := p.start(size)
		outcome, sent := p.transfer(d, func(_ int, piece wire.Direct) wire.AckKind {
			ack := p.receive(piece)
			p.receive(piece)
			return ack
		})
		if outcome != Delivered || p.delivered != 1 || sent != wire.Chunks(size) {
			t.Fatalf("%d bytes: outcome %d, %d deliveries, %d pieces", size, outcome, p.delivered, sent)
		}
		p.sender.Finish(&p.out, d)
		if !p.out.Empty() || p.sender.Bytes() != 0 {
			t.Fatalf("%d bytes are left", p.sender.Bytes())
		}
	}
}

func TestOnlyAFewChunksAreSentBeforeTheFirstAck(t *testing.T) {
	p := newPair()
	d, sent := p.start(1<<20), 0
	for ; p.out.Ready(wire.LaneBulk, 1<<20) == d; sent++ {
		p.out.TakePiece(d)
	}
	if sent != chunksAsked {
		t.Fatalf("%d chunks were sent", sent)
	}
}

func TestAFullOutboxBlocksNoOtherMember(t *testing.T) {
	p := newPair()
	p.start(10)
	p.start(10)
	if p.sender.Admits(&p.out, 10) || !p.sender.Admits(new(Outbox), 10) {
		t.Fatal("only the empty outbox should have room")
	}
}

func TestAnotherMessageUnderAKnownNumberIsRejected(t *testing.T) {
	p, restored := newPair(), newPair()
	p.receive(p.next(p.start(10)))
	d := restored.start(11)
	if got := restored.out.OnAck(d, p.receive(restored.next(d))); got != Reused || p.delivered != 1 {
		t.Fatalf("outcome %d, %d deliveries", got, p.delivered)
	}
}
