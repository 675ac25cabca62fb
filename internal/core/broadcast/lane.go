package broadcast

import (
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/direct"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/pacing"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/reliable"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// pieceKind is what a piece carries.
type pieceKind uint8

const (
	relayPiece pieceKind = iota
	reportPiece
	answerPiece
	directPiece
)

// piece is one thing sent on a link that has to be acknowledged.
type piece = reliable.Entry[cargo]

// cargo is what a piece carries: a broadcast or a chunk of one, a report, an answer, or a message to the peer alone.
// The part that queues the piece fills it in. If another part changes a field later, the field's comment names that part.
type cargo struct {
	kind      pieceKind
	delegate  bool  // the peer passes it on to a span
	orphan    bool  // its span was given to another delegate (tree)
	early     bool  // the report came before the ack (tree)
	lapsed    bool  // no longer counted in tally.prompt; the publisher need not wait for it (receipts)
	depth     uint8 // how often its span was taken from a silent delegate
	chunk     int32
	turn      uint32 // among the handouts; 0 if it is none, or is settled (tree)
	span      wire.Span
	broadcast *broadcast // nil if it carries none, or no longer needs its content (receipts)
	tally     *tally     // nil if nobody counts who has it (receipts)
	body      []byte     // of a report or an answer
	answer    answerID
	delivery  *direct.Delivery // of a direct
}

// lane is one of the three send queues for a peer. The fields beside the queue
// describe the peer's stream, and are only used for chunks.
type lane struct {
	reliable.Queue[cargo]

	silent     bool                 // the peer has acknowledged nothing since an overdue piece was sent
	slow       bool                 // the last ack took much longer than those of other peers
	spared     member.Time          // until when the peer gets no chunks; see dropLate
	rtt        congestion.RoundTrip // a chunk waits for the link much longer than a datagram
	congestion pacing.Window
}

// smallWindow bounds the bytes that are sent in datagrams and not acknowledged: some 60
// datagrams, which fit into the buffer of a socket.
const smallWindow = 64 << 10

// fallSilent marks the lane as silent if the peer has acknowledged nothing since the overdue piece
// p was sent. It reports whether this call changed the mark.
func (l *lane) fallSilent(p *piece) bool {
	if l.silent || l.LastAck() > p.LastSent() {
		return false
	}
	l.silent = true
	return true
}

// delivery describes a run of acks to the congestion control.
func (l *lane) delivery(which wire.Lane, run *wire.AckRun) congestion.Delivery {
	d := congestion.Delivery{Lane: which, Pieces: run.Length}
	p := l.LastOf(run)
	if p == nil {
		d.Sent = l.LastClosed(run)
		return d
	}
	d.Sent = p.FirstSent()
	d.Exact = p.FirstSent() == p.LastSent() || which == wire.LaneBulk // a stream loses no copy
	return d
}

// piecesKeep bounds the places that an idle lane keeps for pieces, at 150 B each.
const piecesKeep = 64
