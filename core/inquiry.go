package core

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// inquiry asks all members whether they have the writes of this node. Receipts say who got a
// write when it was broadcast. A member that missed the broadcast gets the write by anti-entropy,
// and the writer does not hear of that until one of the two probes the other, which takes a
// minute in a large cluster. So the writer sends a query, and each member that has all of its
// writes answers.
type inquiry struct {
	id         member.NodeID // of this node
	swim       *swim.Machine
	facts      *facts.Store
	broadcasts *broadcast.Machine
	coverage   *coverage
	out        *effect.Out // of swim

	seq   uint64        // number of the last query
	own   uint64        // number of the last write that it is about
	next  Time          // earliest time of the next query
	pause time.Duration // between the last query and the next
}

const (
	// inquiryDelay is how old the oldest write must be. Receipts usually come sooner, and make
	// a query unnecessary.
	inquiryDelay = time.Second
	// inquiryPause is the pause between the first query and the second. It doubles with each
	// query, up to inquiryPauseMax, until a member joins, returns or goes.
	inquiryPause    = time.Second
	inquiryPauseMax = 16 * time.Second
	// inquiryShare is how much longer the pause is for each live member, since all of them may
	// ask.
	inquiryShare = 10 * time.Millisecond
	// inquiryPings is how many members are asked one by one, until the pause is longer than inquiryPingPause. Under
	// steady writes roots are seldom the same.
	inquiryPings     = 16
	inquiryPingPause = 4 * time.Second
	// inquiryTimeout is how long answers may take.
	inquiryTimeout = 5 * time.Second
)

// due returns when the members should be asked: never while all of them are known to have all
// writes.
func (q *inquiry) due() Time {
	writes, oldest := q.coverage.uncovered()
	if writes == 0 {
		return member.Never
	}
	return max(q.next, oldest.Add(inquiryDelay))
}

// hurry makes the next query due soon. It is called when a member has joined, returned or gone.
func (q *inquiry) hurry(now Time) { q.next, q.pause = now.Add(inquiryDelay), 0 }

// tick sends a query to all members if it is due.
func (q *inquiry) tick(now Time) {
	if now < q.due() {
		return
	}
	live := q.swim.Live()
	q.pause = min(max(2*q.pause, inquiryPause), inquiryPauseMax)
	q.next = now.Add(q.pause + time.Duration(live)*inquiryShare)
	if live < 2 || q.pause <= inquiryPingPause && q.pingNewcomers() {
		return
	}
	seq, _, err := q.broadcasts.Ask(now, broadcast.Query{Topic: writeTopic, Payload: q.facts.AppendOwn(nil), Timeout: inquiryTimeout})
	if err == nil { // otherwise too much is under way, and the next query will do
		q.seq, q.own = seq, q.coverage.lastWrite()
	}
}

// pingNewcomers pings the members that may lack earlier writes, if these are few, and all that is left. An ack
// with the same roots confirms the writes. If all writers sent a query, each join would cost the square of the
// number of members.
func (q *inquiry) pingNewcomers() bool {
	newcomers := q.coverage.newcomers()
	if q.coverage.spreading() > 0 || len(newcomers) > inquiryPings {
		return false
	}
	for _, id := range newcomers {
		q.swim.Ping(id, effect.Datagram)
		q.out.Add(&wire.Context{}) // it asks for roots, which other acks do not have
	}
	return true
}

// answer handles a member's query. It replies only if readers here see all writes that the query
// names.
func (q *inquiry) answer(now Time, e *Event) {
	t, body, _, err := wire.Next(e.Value)
	if e.ID == q.id || err != nil || t != wire.TypeVector {
		return
	}
	var v wire.Vector
	if v.Decode(body) == nil && q.facts.ShowsAll(v) {
		_ = q.broadcasts.Answer(now, e.ID, e.Epoch, e.Seq, nil) // on an error, the member will ask again
	}
}

// onAnswer notes that a member has all writes that it was asked about.
func (q *inquiry) onAnswer(now Time, e *Event) {
	if e.Done && e.ID != q.id && e.Seq == q.seq {
		q.coverage.confirm(now, e.ID, q.own)
	}
}

// reset begins a new epoch of this node.
func (q *inquiry) reset() { q.seq, q.own, q.next, q.pause = 0, 0, 0, 0 }
