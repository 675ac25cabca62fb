package broadcast

import (
	"github.com/hearsay-gossip/hearsay/core/broadcast/internal/direct"
	"github.com/hearsay-gossip/hearsay/core/broadcast/internal/pacing"
	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// pieceKind is what a piece carries.
type pieceKind uint8

const (
	relayPiece pieceKind = iota
	reportPiece
	answerPiece
	directPiece
)

// pieceState says how far a piece has come: it is queued, then sent, and closed when it is
// acknowledged or given up. A piece for a delegate is entrusted in between.
type pieceState uint8

const (
	closed    pieceState = iota // or the place was never used
	queued                      // waits for room in the window
	sent                        // waits for its ack
	entrusted                   // acknowledged by a delegate, whose report is still to come
)

// piece is one thing sent on a link that has to be acknowledged: a broadcast or a chunk of one, a
// report, an answer, or a message to the peer alone. The part that queues it fills in what it
// carries. From then on links changes it, except for the fields that name another part.
type piece struct {
	state     pieceState
	kind      pieceKind
	delegate  bool // the peer passes it on to a span
	orphan    bool // its span was given to another delegate (tree)
	early     bool // the report came before the ack (tree)
	again     bool // listed in lane.again, to be repeated
	lapsed    bool // no longer counted in tally.prompt; the publisher need not wait for it (receipts)
	fresh     bool // counted in lane.fresh
	tries     uint8
	depth     uint8 // how often its span was taken from a silent delegate
	chunk     int32
	turn      uint32 // among the handouts; 0 if it is none, or is settled (tree)
	bytes     int32  // its size on the wire, while it is not acknowledged
	span      wire.Span
	broadcast *broadcast // nil if it carries none, or no longer needs its content (receipts)
	tally     *tally     // nil if nobody counts who has it (receipts)
	body      []byte     // of a report or an answer
	answer    answerID
	delivery  *direct.Delivery // of a direct
	first     member.Time      // when it was sent for the first time
	sent      member.Time      // when it was sent last
	due       member.Time      // when the ack or report is overdue; Never while queued
}

// lane holds the pieces of one kind of traffic that are on their way to a peer, in a window of
// numbers.
//
//	first ≤ unsent ≤ next; pieces in [first, unsent) were sent, those in [unsent, next) are queued.
//	The piece at first is not closed, unless first = unsent.
type lane struct {
	latest member.Time // the latest time at which a piece was sent that is acknowledged now

	first, unsent, next wire.Number
	pieces              []piece              // the piece with number n is at n modulo the length, a power of two
	again               []wire.Number        // to be sent once more
	inFlight            int                  // bytes that were sent and are not acknowledged
	fresh               int                  // those of them that take up the congestion window: this node's own, until they are overdue
	blocked             bool                 // pieces wait because the window is full
	silent              bool                 // the peer has acknowledged nothing since an overdue piece was sent; only for bulk
	slow                bool                 // the last ack took much longer than those of other peers; only for bulk
	spared              member.Time          // until when the peer gets no chunks; see dropLate
	replaced            member.Time          // see lastClosed
	answered            member.Time          // when the last ack came
	rtt                 congestion.RoundTrip // only for bulk; a chunk waits for the link much longer than a datagram
	congestion          pacing.Window        // only for bulk
	due                 member.Time          // no piece is due before
}

// Bounds of a lane.
const (
	// piecesMax bounds the pieces on a lane, at 150 B each. Other limits stop a publisher
	// earlier.
	piecesMax = 2048
	// smallWindow bounds the bytes that are sent in datagrams and not acknowledged: some 60
	// datagrams, which fit into the buffer of a socket.
	smallWindow = 64 << 10
)

func (l *lane) at(n wire.Number) *piece { return &l.pieces[int(n)&(len(l.pieces)-1)] }

func (l *lane) open() int    { return int(l.next - l.first) }
func (l *lane) waiting() int { return int(l.next - l.unsent) }

// find returns the piece with a number if it was sent and is not closed; otherwise nil.
func (l *lane) find(n wire.Number) *piece {
	if n-l.first >= l.unsent-l.first {
		return nil
	}
	if p := l.at(n); p.state != closed {
		return p
	}
	return nil
}

// clip returns the part of a run of numbers that was sent and may be open, as [from, to).
func (l *lane) clip(first wire.Number, length int) (from, to wire.Number) {
	open := l.unsent - l.first
	switch skip := first - l.first; {
	case skip < open:
		return first, first + min(wire.Number(length), open-skip)
	case -skip < wire.Number(length): // it begins before
		return l.first, l.first + min(wire.Number(length)+skip, open)
	}
	return l.first, l.first
}

// add queues an empty piece under the next number. It returns nil if the lane is full.
func (l *lane) add() *piece {
	if l.open() >= piecesMax {
		return nil
	}
	if l.open() == len(l.pieces) {
		l.grow()
	}
	p := l.at(l.next)
	l.next++
	l.replaced = p.sent
	*p = piece{state: queued, due: member.Never}
	return p
}

func (l *lane) grow() {
	bigger := lane{pieces: make([]piece, max(8, 2*len(l.pieces)))}
	for n := l.first; n != l.next; n++ {
		*bigger.at(n) = *l.at(n)
	}
	l.pieces = bigger.pieces
}

// wrote takes note that a piece was written into a packet, in which it takes size bytes.
func (l *lane) wrote(now member.Time, p *piece, size int) {
	l.settle(p)
	l.inFlight += size - int(p.bytes) // the age in a repeated relay may take more bytes
	p.bytes = int32(size)
	if p.tries == 0 {
		p.first, p.fresh = now, !p.passesOn()
	}
	if p.fresh {
		l.fresh += size
	}
	p.tries++
	p.sent = now
}

// acked takes note that the peer has acknowledged a piece.
func (l *lane) acked(now member.Time, p *piece) {
	l.latest = max(l.latest, p.first)
	l.settle(p)
	l.inFlight -= int(p.bytes)
	p.bytes = 0
	l.answered, l.silent = now, false
}

// settle takes note that the first copy of a piece has left the network: it has arrived, or is taken for lost.
func (l *lane) settle(p *piece) {
	if p.fresh {
		l.fresh, p.fresh = l.fresh-int(p.bytes), false
	}
}

// repeat lets a piece be sent once more.
func (l *lane) repeat(n wire.Number) {
	p := l.at(n)
	p.again, p.due = true, member.Never // until it is sent
	l.again = append(l.again, n)
}

// fallSilent marks the lane as silent if the peer has acknowledged nothing since the overdue piece
// p was sent. It reports whether this call changed the mark.
func (l *lane) fallSilent(p *piece) bool {
	if l.silent || l.answered > p.sent {
		return false
	}
	l.silent = true
	return true
}

// close removes a piece that is acknowledged or given up. The caller has to trim the lane.
func (l *lane) close(p *piece) {
	l.settle(p)
	l.inFlight -= int(p.bytes)
	*p = piece{first: p.first, sent: p.ackDue()}
}

// ackDue returns when a piece was last sent, if that copy may still be acknowledged; otherwise 0.
func (p *piece) ackDue() member.Time {
	if p.bytes > 0 || p.tries > 1 {
		return p.sent
	}
	return 0
}

// lastClosed returns when the last of a run of numbers was sent, if that piece is closed and the ack of its last
// copy was still due; otherwise 0. A closed piece keeps its place until a new one needs it. From then on the last piece
// that has lost its place stands in for it. A busy sender behind a long queue would otherwise measure nothing.
func (l *lane) lastClosed(run *wire.AckRun) member.Time {
	n := run.First + wire.Number(run.Length) - 1
	switch age := l.next - n; {
	case age == 0 || age > runMax:
		return 0
	case age > wire.Number(len(l.pieces)):
		return l.replaced
	case l.at(n).state != closed:
		return 0
	}
	return l.at(n).sent
}

// delivery describes a run of acks to the congestion control.
func (l *lane) delivery(which wire.Lane, run *wire.AckRun) congestion.Delivery {
	d := congestion.Delivery{Lane: which, Pieces: run.Length}
	n := run.First + wire.Number(run.Length) - 1
	if age := l.next - n; age == 0 || age > wire.Number(len(l.pieces)) {
		d.Sent = l.lastClosed(run)
		return d
	}
	p := l.at(n)
	d.Sent = p.first
	d.Exact = p.first == p.sent || which == wire.LaneBulk // a stream loses no copy
	return d
}

// eachOverdue calls visit for each piece whose ack or report is overdue, and sets when the next one
// is due.
func (l *lane) eachOverdue(now member.Time, visit func(wire.Number)) {
	l.due = member.Never
	for n, end := l.first, l.unsent; n != end; n++ {
		p := l.at(n)
		if p.state == closed || p.again {
			continue
		}
		if now >= p.due {
			visit(n)
			p = l.at(n) // the lane may have grown
		}
		if p.state == sent || p.state == entrusted {
			l.due = min(l.due, p.due)
		}
	}
	l.trim()
}

// trim moves first past closed pieces.
func (l *lane) trim() {
	for l.first != l.next && l.at(l.first).state == closed {
		if l.first == l.unsent { // it was recalled before it was sent
			l.unsent++
		}
		l.first++
	}
}

// free releases the buffer of an empty lane.
func (l *lane) free() { l.pieces, l.replaced = nil, 0 }

// piecesKeep bounds the places that an idle lane keeps for pieces, at 150 B each.
const piecesKeep = 64
