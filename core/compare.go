package core

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// comparisons turns the answers of peers into evidence for the ledger of freshness. Each ack has the
// hashes of what its sender knows. Where they differ from those of this node, as they always do while
// members write, this node asks what the peer has:
//
//	metadata  a digest; the entries name the versions (reconcile.go)
//	facts     a want for the peer's vector, which names the writes
type comparisons struct {
	// pinged has the times of the last pings, by their numbers modulo its length.
	pinged  [64]Time
	lastSeq wire.Seq

	digests questions // see sync.start
	vectors questions
	asked   Time // when the last vector was asked for
	woke    Time // when the last pause of this node ended

	context wire.Context // reused
	want    wire.Vector
}

// questions are the last few of one kind that have no answer yet.
type questions struct {
	open [4]question
	next int
	// acked is the time of the latest ping whose ack was handled. While input waits for this node, an
	// answer may be to a question that was given up, and is then no newer than that.
	acked Time
}

type question struct {
	peer    member.NodeID
	at      Time
	covered uint64 // the slices of a vector
}

// questionMax is how long an answer is waited for.
const questionMax = 5 * time.Second

// add notes a question. If the peer was asked the same before, the earlier time stays, since it
// is not known which of the two an answer is for.
func (qs *questions) add(now Time, q question) {
	for i := range qs.open {
		if old := &qs.open[i]; old.peer == q.peer && old.covered == q.covered {
			if now.Sub(old.at) >= questionMax {
				*old = q
			}
			return
		}
	}
	qs.open[qs.next], qs.next = q, (qs.next+1)%len(qs.open)
}

// take returns when a peer was asked, and forgets the question; false if it was not.
func (qs *questions) take(now Time, peer member.NodeID, covered uint64) (Time, bool) {
	for i, q := range qs.open {
		if q.peer == peer && q.covered == covered {
			qs.open[i] = question{}
			return min(q.at, cmp.Or(qs.acked, q.at)), now.Sub(q.at) < questionMax
		}
	}
	return 0, false
}

// notePings notes the time of the pings of this step.
func (m *Machine) notePings(now Time) {
	for c := &m.compare; c.lastSeq != m.swim.LastSeq(); {
		c.lastSeq++
		c.pinged[int(c.lastSeq%wire.Seq(len(c.pinged)))] = now
	}
}

// find returns the body of the first message of a type in a payload.
func find(payload []byte, want wire.Type) (body []byte, found bool) {
	for len(payload) > 0 {
		t, body, rest, err := wire.Next(payload)
		if err != nil || t == want {
			return body, err == nil
		}
		payload = rest
	}
	return nil, false
}

// comparePing adds to the ack of a ping which writes of facts this node knows. rest is what follows
// the ping in its payload.
func (m *Machine) comparePing(now Time, from Peer, rest []byte) {
	theirs := &m.in.roots
	if body, found := find(rest, wire.TypeRoots); !found || theirs.Decode(body) != nil {
		*theirs = wire.Roots{}
	}
	mine, _ := m.facts.Roots()
	c := &m.compare
	switch protocol := m.swim.Protocol(from.ID); {
	case protocol >= wire.ProtocolRoutes && m.out.Reopen(from.ID, from.Addr, from.Lane):
		c.context = wire.Context{}
		if mine.Context != theirs.Context {
			c.context.Root = mine.Context
			c.context.Slices, c.context.Sliced = m.facts.Slices()
		}
		m.out.Add(&c.context)
	case protocol == 0 || protocol >= wire.ProtocolRoutes || from.Lane == Stream:
	// The acks of earlier versions say nothing of facts, so their pings have to do.
	case theirs.Context != 0 && theirs.Context != mine.Context:
		m.askVector(now, from, allSlices)
	case c.woke == 0 || now.Sub(c.woke) >= m.cfg.Timing.ProbePeriod: // otherwise the ping may have waited for long
		m.ledger.Prove(now, freshness.Facts, from.ID, now)
	}
}

// compareAck takes the ack of a peer as evidence, or asks what the peer has. rest is what follows the
// ack in its payload.
func (m *Machine) compareAck(now Time, from Peer, a *wire.Ack, rest []byte) {
	c := &m.compare
	if a.Relayed || c.lastSeq-a.Seq >= wire.Seq(len(c.pinged)) {
		return
	}
	asOf := c.pinged[int(a.Seq%wire.Seq(len(c.pinged)))]
	c.digests.acked = max(c.digests.acked, asOf)
	c.vectors.acked = c.digests.acked
	m.ledger.Answered(now, asOf)
	switch {
	case a.Root == m.sync.hash():
		m.ledger.Prove(now, freshness.Metadata, from.ID, asOf)
	case m.ledger.Needs(now, freshness.Metadata) && m.sync.last != now && !m.swim.Busy(now, from.ID):
		m.sync.start(now, from)
	}
	mine, _ := m.facts.Roots()
	body, found := find(rest, wire.TypeContext)
	switch theirs := &c.context; {
	case !found || theirs.Decode(body) != nil:
		if m.ledger.Needs(now, freshness.Facts) || from.Lane == Stream {
			m.askVector(now, from, allSlices)
		}
	case theirs.Root == 0 || theirs.Root == mine.Context:
		m.ledger.Prove(now, freshness.Facts, from.ID, asOf)
	case theirs.Sliced:
		m.askVector(now, from, m.facts.Differ(&theirs.Slices))
	default:
		m.askVector(now, from, allSlices)
	}
}

// askVector asks a peer which writes of facts it knows, in some slices. It does so once a period,
// unless the evidence is running out.
func (m *Machine) askVector(now Time, peer Peer, covered uint64) {
	c := &m.compare
	due := now.Sub(c.asked) >= m.cfg.Timing.ProbePeriod || m.ledger.Needs(now, freshness.Facts)
	busy := m.swim.Busy(now, peer.ID) || m.ledgerNode.Loading(now) || m.fetch.awaitsVector(now)
	if !due || busy || covered == 0 || !m.ledger.WantsVector(now, peer.ID) {
		return
	}
	c.asked = now
	c.vectors.add(now, question{peer.ID, now, covered})
	c.want = wire.Vector{Want: true, Covered: covered}
	m.out.Open(peer.ID, peer.Addr, peer.Lane)
	m.out.Add(&c.want)
	if m.swim.Protocol(peer.ID) >= wire.ProtocolRoutes {
		m.out.Add(&wire.Context{})
	}
}

// onVector hands a vector to the facts, unless it answers askVector. Such an answer must not count as a
// request for writes, which its sender may be getting from another member. Members that know
// [wire.Context] mark the question and the answer with one; from others, the next vector is the answer.
func (m *Machine) onVector(now Time, from Peer, body, rest []byte) error {
	var v wire.Vector
	if err := v.Decode(body); err != nil {
		return err
	}
	marked := len(rest) > 0 && wire.Type(rest[0]) == wire.TypeContext
	unmarking := m.swim.Protocol(from.ID) < wire.ProtocolRoutes && !m.fetch.awaitsVector(now)
	if v.Ask && (marked || unmarking) {
		asOf, asked := m.compare.vectors.take(now, from.ID, v.Covered)
		if asked {
			m.ledger.Owes(now, from.ID, asOf, body)
		}
		if asked && from.Lane == Stream && m.routes.Lane(from.ID) == Stream { // no ping with roots reaches this peer
			m.facts.OnDifference(now, from)
		}
		if asked || marked {
			return nil
		}
	}
	err := m.facts.Receive(now, from, wire.TypeVector, body)
	if v.Want && marked && m.out.Reopen(from.ID, from.Addr, from.Lane) {
		m.out.Add(&wire.Context{})
	}
	return err
}
