package core

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/congestion"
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

	asked    Time          // when the last vector was asked for
	pinger   member.NodeID // the sender of the last ping
	differed member.NodeID // the last peer whose ping had another root, until its digest comes

	// Reused.
	context   wire.Context
	roots     wire.Roots
	want      wire.Vector
	echo      wire.Echo
	unsure    wire.Unsure
	published wire.Published
}

// echoMax is how late an answer may be.
const echoMax = time.Minute

// addEcho adds the time of a question to it. The peer repeats that in its answer.
func (m *Machine) addEcho(now Time) {
	m.compare.echo.Value = m.compare.base + uint32(now/Time(time.Millisecond))
	m.out.Add(&m.compare.echo)
}

// repeatEcho adds the echo of a question to the answer that was just made, if both exist.
func (m *Machine) repeatEcho(now Time, from Peer, echo *wire.Echo) {
	if echo != nil && m.out.Reopen(from.ID, from.Addr, from.Lane) {
		m.out.Add(echo)
		m.addUnsure(now, from.ID)
	}
}

// addUnsure marks an answer that is no evidence for facts, or names metadata that is overdue here.
func (m *Machine) addUnsure(now Time, to member.NodeID) {
	if mark, needed := m.ledger.Mark(now, to); needed {
		m.compare.unsure = mark
		m.out.Add(&m.compare.unsure)
	}
}

// askedAt returns when this node asked the question whose echo an answer has; false if it did not.
func (m *Machine) askedAt(now Time, echo *wire.Echo) (Time, bool) {
	c, millis := &m.compare, now/Time(time.Millisecond)
	if echo == nil {
		return 0, false
	}
	asOf := (millis - Time(c.base+uint32(millis)-echo.Value)) * Time(time.Millisecond)
	return asOf, asOf >= 0 && now.Sub(asOf) < echoMax
}

// weigh takes the mark of an answer to a question that was asked at asOf. It returns as of which time the
// answer is evidence for facts.
func (m *Machine) weigh(now Time, from Peer, mark *wire.Unsure, asOf Time) Time {
	unsure := mark != nil
	if unsure && !mark.Holder.IsZero() && !mark.Facts {
		m.ledger.Told(now, asOf, mark)
		unsure = false
	}
	return m.ledger.Weigh(now, from.ID, asOf, unsure)
}

// onDigest answers a digest.
func (m *Machine) onDigest(now Time, from Peer, d *wire.Digest, with wire.Trailers) {
	waits := m.compare.differed == from.ID // the write that made the difference may have come since
	if waits {
		m.compare.differed = member.NodeID{}
	}
	if m.sync.OnDigest(now, from, d, waits) {
		m.repeatEcho(now, from, with.Echo)
	}
}

// onEntries takes the answer to a digest.
func (m *Machine) onEntries(now Time, from Peer, e *wire.Entries, with wire.Trailers) {
	m.sync.OnEntries(now, from, e)
	if asOf, asked := m.askedAt(now, with.Echo); asked {
		factsAsOf := m.weigh(now, from, with.Unsure, asOf)
		m.ledger.Prove(now, freshness.Metadata, from.ID, asOf)
		m.onFetchEntries(from, *e, asOf, factsAsOf)
	}
}

// notePings notes the time of the pings of this step.
func (m *Machine) notePings(now Time) {
	for c := &m.compare; c.lastSeq != m.swim.LastSeq(); {
		c.lastSeq, c.root = c.lastSeq+1, m.sync.Root()
		c.pinged[int(c.lastSeq%wire.Seq(len(c.pinged)))] = now
	}
}

// comparePing adds to the ack of a ping which writes of facts this node knows, and which metadata it has
// published. A node that is not known here is told neither.
func (m *Machine) comparePing(now Time, from Peer, ping *wire.Ping, with wire.Trailers) {
	if !m.swim.Supports(from.ID, wire.FeatureEvidence) || !m.out.Reopen(from.ID, from.Addr, from.Lane) {
		return
	}
	var theirs wire.Roots
	if with.Roots != nil {
		theirs = *with.Roots
	}
	mine, _ := m.facts.Roots()
	c := &m.compare
	c.context, c.pinger = wire.Context{}, from.ID
	if mine.Context != theirs.Context {
		c.context.Root = mine.Context
		c.context.Slices, c.context.Sliced = m.facts.Slices()
	}
	m.out.Add(&c.context)
	m.addUnsure(now, from.ID)
	if asksRoots := with.Context != nil; asksRoots && mine == theirs { // see inquiry.pingNewcomers
		c.roots = mine
		m.out.Add(&c.roots)
	}
	if ping.Root != m.sync.Root() {
		p := &c.published
		c.differed = from.ID
		p.Generation, p.Version = m.metadata.Stamp(m.cfg.ID)
		if p.Version > 0 {
			m.out.Add(p)
		}
	}
}

// onPublished notes that a peer has written metadata, if that is not here.
func (m *Machine) onPublished(now Time, from Peer, p *wire.Published) {
	v := freshness.Version{Generation: p.Generation, Version: p.Version}
	if m.ledgerNode.IsAlive(from.ID) && !m.ledgerNode.HasMetadata(from.ID, v) {
		m.ledger.Lacks(now, from.ID, v)
	}
}

// pingedAt returns when the ping was sent that an ack answers; false if that is not known.
func (c *comparisons) pingedAt(a *wire.Ack) (Time, bool) {
	return c.pinged[int(a.Seq%wire.Seq(len(c.pinged)))], !a.Relayed && c.lastSeq-a.Seq < wire.Seq(len(c.pinged))
}

// overtakenMax is after how many later pings an ack is taken for one to an earlier process of this node.
const overtakenMax = 1 << 16

// measureAck takes the round trip of a ping. Behind a long queue its time may be forgotten. It was then
// sent before the oldest ping that is remembered, which tells something if that is long ago.
func (m *Machine) measureAck(now Time, from Peer, a *wire.Ack) {
	c := &m.compare
	if _, _, isMember := m.swim.Reach(from.ID); !isMember || from.Lane != Datagram || a.Relayed {
		return
	}
	sent, known := c.pingedAt(a)
	oldest := c.pinged[int((c.lastSeq+1)%wire.Seq(len(c.pinged)))]
	switch {
	case known && sent != 0:
		m.control.Measure(now, from.ID, sent)
	case known || oldest == 0 || c.lastSeq-a.Seq >= overtakenMax:
	case now.Sub(oldest) > m.cfg.Timing.ProbePeriod:
		m.control.MeasureRepeated(now, from.ID, oldest)
	}
}

// mayAsk reports whether a peer may be sent a question out of turn, and pays for that.
func (m *Machine) mayAsk(now Time, id member.NodeID) bool {
	return !m.swim.Busy(now, id) && m.control.Spend(now, congestion.Repair)
}

// compareAck takes the ack of a peer as evidence, or asks what the peer has.
func (m *Machine) compareAck(now Time, from Peer, a *wire.Ack, with wire.Trailers) {
	c := &m.compare
	asOf, known := c.pingedAt(a)
	if !known {
		return
	}
	if from.Lane == Datagram {
		m.swim.Answered(now, from.ID, asOf)
	}
	m.ledger.Answered(now, from.ID, asOf)
	theirs := with.Context
	knowsThisNode := theirs != nil
	var factsAsOf Time
	if knowsThisNode { // otherwise the ack lacks the mark even if the peer is unsure
		factsAsOf = m.weigh(now, from, with.Unsure, asOf)
	}
	switch {
	case a.Root == m.sync.Root(), a.Root == c.root: // in the second case, only this node has got more since
		m.ledger.Prove(now, freshness.Metadata, from.ID, asOf)
	case m.ledger.Needs(now, freshness.Metadata) && m.sync.MayStart(now) && m.mayAsk(now, from.ID):
		m.sync.Start(now, from)
	}
	mine, _ := m.facts.Roots()
	switch {
	case !knowsThisNode:
		if m.ledger.Needs(now, freshness.Facts) || from.Lane == Stream {
			m.askVector(now, from, allSlices)
		}
	case theirs.Root == 0 || theirs.Root == mine.Context:
		if theirs.Root != 0 {
			m.facts.CaughtUp()
		}
		m.ledger.Prove(now, freshness.Facts, from.ID, factsAsOf)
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
	if covered == 0 || m.swim.Busy(now, peer.ID) || m.fetch.awaitsVector(now) || !m.ledger.WantsVector(now, peer.ID) {
		return
	}
	if now.Sub(c.asked) < m.control.Rest(now) && m.ledger.Stale(now, freshness.Facts) { // until then it must find out that it is
		return
	}
	inTurn := now.Sub(c.asked) >= m.cfg.Timing.ProbePeriod
	if !inTurn && (!m.ledger.Needs(now, freshness.Facts) || !m.mayAsk(now, peer.ID)) {
		return
	}
	c.asked = now
	c.want = wire.Vector{Want: true, Covered: covered}
	m.out.Open(peer.ID, peer.Addr, peer.Lane)
	m.out.Add(&c.want)
	m.addEcho(now)
}

// onVector hands a vector to the facts, unless it answers askVector. Such an answer must not count as a
// request for writes, which its sender may be getting from another member. It has an echo.
func (m *Machine) onVector(now Time, from Peer, v *wire.Vector, in *wire.Received) {
	if m.refusesFetch(now, from, v) {
		return
	}
	if v.Want && v.Covered == 0 && m.incoming.Busy(now) {
		return // release 0.4 would take the answer for the end of entries, though its digest got none
	}
	if handled := m.onFetchVector(from, v, in.Body); handled {
		return
	}
	if in.Echo != nil && v.Ask {
		asOf, asked := m.askedAt(now, in.Echo)
		if asked {
			m.ledger.Owes(now, from.ID, m.weigh(now, from, in.Unsure, asOf), in.Body)
		}
		if asked && from.Lane == Stream && m.routes.Lane(from.ID) == Stream { // no ping with roots reaches this peer
			m.facts.OnDifference(now, from)
		}
		return
	}
	m.facts.OnVector(now, from, v)
	if v.Want {
		m.repeatEcho(now, from, in.Echo)
	}
}
