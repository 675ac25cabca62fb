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
	root    wire.Root // of this node at the last ping

	base uint32 // of the values of echoes, so that another process of this node uses others

	digests  questions // see sync.start
	vectors  questions
	asked    Time          // when the last vector was asked for
	woke     Time          // when the last pause of this node ended
	differed member.NodeID // the last peer whose ping had another root, until its digest comes

	// Reused.
	context   wire.Context
	want      wire.Vector
	echo      wire.Echo
	unsure    wire.Unsure
	published wire.Published
}

// echoMax is how late an answer may be.
const echoMax = time.Minute

// addEcho adds the time of a question to it, and reports whether the peer will repeat that.
func (m *Machine) addEcho(now Time, peer member.NodeID) bool {
	if m.swim.Protocol(peer) < wire.ProtocolRoutes {
		return false
	}
	m.compare.echo.Value = m.compare.base + uint32(now/Time(time.Millisecond))
	m.out.Add(&m.compare.echo)
	return true
}

// repeatEcho adds the echo of a question to the answer that was just made, if both exist. rest is
// what follows the question.
func (m *Machine) repeatEcho(now Time, from Peer, rest []byte) {
	if body, found := echoOf(rest); found && m.compare.echo.Decode(body) == nil && m.out.Reopen(from.ID, from.Addr, from.Lane) {
		m.out.Add(&m.compare.echo)
		m.addUnsure(now, from.ID)
	}
}

// addUnsure marks an answer that its receiver must not take as evidence.
func (m *Machine) addUnsure(now Time, to member.NodeID) {
	if m.ledger.Unsure(to) {
		m.compare.unsure = m.ledger.Explain(now, to)
		m.out.Add(&m.compare.unsure)
	}
}

// echoOf returns the body of the echo with which rest begins.
func echoOf(rest []byte) ([]byte, bool) {
	t, body, _, err := wire.Next(rest)
	return body, err == nil && t == wire.TypeEcho
}

// askedAt returns when this node asked the question that a message answers; false if it did not.
// rest is what follows the answer. Members of earlier versions repeat no echo, so open has to tell.
func (m *Machine) askedAt(now Time, from Peer, rest []byte, open *questions, covered uint64) (Time, bool) {
	body, found := echoOf(rest)
	if !found {
		return open.take(now, from.ID, covered)
	}
	c, millis := &m.compare, now/Time(time.Millisecond)
	if c.echo.Decode(body) != nil {
		return 0, false
	}
	asOf := (millis - Time(c.base+uint32(millis)-c.echo.Value)) * Time(time.Millisecond)
	return asOf, asOf >= 0 && now.Sub(asOf) < echoMax
}

// weigh returns as of which time an answer is evidence, if its question was asked at asOf.
func (m *Machine) weigh(now Time, from Peer, rest []byte, asOf Time) Time {
	body, unsure := find(rest, wire.TypeUnsure)
	if u := &m.compare.unsure; unsure && u.Decode(body) == nil {
		m.ledger.Told(now, asOf, u)
	}
	if !unsure && m.expected.former != nil { // the peer knows better who belongs to the cluster
		m.expected.former = nil
		m.ledger.OnMembers(now)
	}
	return m.ledger.Weigh(now, from.ID, asOf, unsure)
}

// onDigest answers a digest. rest is what follows it.
func (m *Machine) onDigest(now Time, from Peer, d *wire.Digest, rest []byte) {
	waits := m.compare.differed == from.ID // the write that made the difference may have come since
	if waits {
		m.compare.differed = member.NodeID{}
	}
	if m.sync.onDigest(now, from, d, waits) {
		m.repeatEcho(now, from, rest)
	}
}

// onEntries takes the answer to a digest. rest is what follows it.
func (m *Machine) onEntries(now Time, from Peer, e *wire.Entries, rest []byte) {
	m.sync.onEntries(now, from, e)
	if asOf, asked := m.askedAt(now, from, rest, &m.compare.digests, 0); asked {
		m.ledger.Prove(now, freshness.Metadata, from.ID, m.weigh(now, from, rest, asOf))
	}
}

// askedDigest is called when a digest has been added to a send.
func (m *Machine) askedDigest(now Time, peer member.NodeID) {
	if !m.addEcho(now, peer) {
		m.compare.digests.add(now, question{peer: peer, at: now})
	}
}

// questions are the last few of one kind that members of earlier versions have not answered yet.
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
		c.lastSeq, c.root = c.lastSeq+1, m.sync.hash()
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

// comparePing adds to the ack of a ping which writes of facts this node knows, and which metadata it has
// published. rest is what follows the ping in its payload.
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
		m.addUnsure(now, from.ID)
		if _, asks := find(rest, wire.TypeContext); asks && mine == *theirs { // see inquiry.pingNewcomers
			m.out.Add(theirs)
		}
		if p := &c.published; m.in.ping.Root != m.sync.hash() {
			c.differed = from.ID
			if p.Generation, p.Version = m.metadata.Stamp(m.cfg.ID); p.Version > 0 {
				m.out.Add(p)
			}
		}
	case protocol == 0 || protocol >= wire.ProtocolRoutes || from.Lane == Stream:
	// The acks of earlier versions say nothing of facts, so their pings have to do.
	case theirs.Context != 0 && theirs.Context != mine.Context:
		m.askVector(now, from, allSlices)
	case c.woke == 0 || now.Sub(c.woke) >= m.cfg.Timing.ProbePeriod: // otherwise the ping may have waited for long
		m.ledger.Prove(now, freshness.Facts, from.ID, m.ledger.Weigh(now, from.ID, now, false))
	}
}

// onPublished notes that a peer has written metadata, if that is not here.
func (m *Machine) onPublished(now Time, from Peer, body []byte) error {
	p := &m.compare.published
	if err := p.Decode(body); err != nil {
		return err
	}
	if v := (freshness.Version{Generation: p.Generation, Version: p.Version}); m.ledgerNode.IsAlive(from.ID) && !m.ledgerNode.HasMetadata(from.ID, v) {
		m.ledger.Lacks(now, from.ID, v)
	}
	return nil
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
	if from.Lane == Datagram {
		m.swim.Answered(now, from.ID, asOf)
	}
	m.ledger.Answered(now, from.ID, asOf)
	asOf = m.weigh(now, from, rest, asOf)
	switch {
	case a.Root == m.sync.hash(), a.Root == c.root: // in the second case, only this node has got more since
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
		if theirs.Root != 0 {
			m.facts.CaughtUp()
		}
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
	// The vector of an earlier version would be taken for a request, while a transfer is under way.
	confusable := m.swim.Protocol(peer.ID) < wire.ProtocolRoutes && m.ledgerNode.Loading(now)
	busy := m.swim.Busy(now, peer.ID) || confusable || m.fetch.awaitsVector(now)
	if !due || busy || covered == 0 || !m.ledger.WantsVector(now, peer.ID) {
		return
	}
	c.asked = now
	c.want = wire.Vector{Want: true, Covered: covered}
	m.out.Open(peer.ID, peer.Addr, peer.Lane)
	m.out.Add(&c.want)
	if !m.addEcho(now, peer.ID) {
		c.vectors.add(now, question{peer.ID, now, covered})
	}
}

// onVector hands a vector to the facts, unless it answers askVector. Such an answer must not count as a
// request for writes, which its sender may be getting from another member. It has an echo; from members
// of earlier versions, the next vector is the answer.
func (m *Machine) onVector(now Time, from Peer, body, rest []byte) error {
	var v wire.Vector
	if err := v.Decode(body); err != nil {
		return err
	}
	_, marked := echoOf(rest)
	unmarking := m.swim.Protocol(from.ID) < wire.ProtocolRoutes && !m.fetch.awaitsVector(now)
	if v.Ask && (marked || unmarking) {
		asOf, asked := m.askedAt(now, from, rest, &m.compare.vectors, v.Covered)
		if asked {
			m.ledger.Owes(now, from.ID, m.weigh(now, from, rest, asOf), body)
		}
		if asked && from.Lane == Stream && m.routes.Lane(from.ID) == Stream { // no ping with roots reaches this peer
			m.facts.OnDifference(now, from)
		}
		if asked || marked {
			return nil
		}
	}
	err := m.facts.Receive(now, from, wire.TypeVector, body)
	if v.Want {
		m.repeatEcho(now, from, rest)
	}
	return err
}
