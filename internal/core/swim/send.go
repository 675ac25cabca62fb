package swim

import (
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// sender writes the messages of the failure detector into [Config.Out]. After open or reply, each
// method named after a message adds one to that send. The message structs are reused, since passing
// a new one as a [wire.Message] would allocate.
type sender struct {
	cfg *Config
	seq wire.Seq // of the last ping

	pings     wire.Ping
	acks      wire.Ack
	pingReqs  wire.PingReq
	nacks     wire.Nack
	accuses   wire.Accuse
	wants     wire.Want
	refusals  wire.Refusal
	observe   wire.Observed
	leaveAcks wire.LeaveAck
}

// noticeInterval is the least time between two notices to or about one member. A lost one is
// soon repeated, and the member is never flooded.
const noticeInterval = time.Second

// nextSeq returns a number for a new ping.
func (s *sender) nextSeq() wire.Seq {
	s.seq++
	return s.seq
}

// open begins a send to a member.
func (s *sender) open(e *entry, lane effect.Lane) { s.cfg.Out.Open(e.ID(), e.Addr(), lane) }

// reply begins a send back to a peer.
func (s *sender) reply(to effect.Peer) { s.cfg.Out.Open(to.ID, to.Addr, to.Lane) }

func (s *sender) ping(seq wire.Seq) {
	s.pings = wire.Ping{Seq: seq, Root: s.cfg.Root()}
	s.cfg.Out.Add(&s.pings)
	s.cfg.Out.Last().Use = effect.Test
}

// probe opens a send with a ping that a verdict may depend on. A suspect is told first what it is accused of, so
// that it can refute at once (Lifeguard's buddy system, section IV-C).
func (s *sender) probe(e *entry, seq wire.Seq, lane effect.Lane) {
	s.open(e, lane)
	s.cfg.Out.Last().Small = lane == effect.Stream
	if e.state == member.Suspect {
		s.accuse(wire.Accuse{Subject: e.ID(), Claim: e.claim(), Accuser: e.accuser()})
	}
	s.ping(seq)
}

// ack answers a ping. A relayed ack says that another member is alive, which this node was
// asked to ping.
func (s *sender) ack(seq wire.Seq, relayed bool) {
	s.acks = wire.Ack{Seq: seq, Root: s.cfg.Root(), Relayed: relayed}
	s.cfg.Out.Add(&s.acks)
	if !relayed {
		s.cfg.Out.Last().Use = effect.Test
	}
}

// pingReq asks for a ping of a member within a time.
func (s *sender) pingReq(seq wire.Seq, target *entry, budget time.Duration) {
	s.pingReqs = wire.PingReq{Seq: seq, Target: target.ID(), Addr: target.Addr(), Budget: budget}
	s.cfg.Out.Add(&s.pingReqs)
}

func (s *sender) nack(seq wire.Seq, accuses bool) {
	s.cfg.Out.Last().Urgent = accuses
	s.nacks = wire.Nack{Seq: seq}
	s.cfg.Out.Add(&s.nacks)
}

// want asks for the record of a member.
func (s *sender) want(id member.NodeID) {
	s.wants = wire.Want{ID: id, Record: true}
	s.cfg.Out.Add(&s.wants)
}

// introduce adds the record of a member with its metadata.
func (s *sender) introduce(e *entry) { s.cfg.Out.Introduce(e.SignedRecord) }

func (s *sender) accuse(a wire.Accuse) {
	s.accuses = a
	s.cfg.Out.Add(&s.accuses)
}

// refusal reports that the host of a member refuses the streams of another one. The state is
// Alive, since this is no public accusation yet.
func (s *sender) refusal(e *entry, by member.NodeID) {
	s.refusals = wire.Refusal{Subject: e.ID(), Claim: aliveIn(e.claim()), Accuser: by}
	s.cfg.Out.Add(&s.refusals)
}

// standing adds all that is known of a member: the verdict on it, its record, its metadata, and
// whether it has crashed.
func (s *sender) standing(now member.Time, e *entry) {
	s.verdict(now, e)
	s.introduce(e)
	s.crash(e)
}

// verdict adds an accusation if a member is dead or has left, since its record may not say so.
func (s *sender) verdict(now member.Time, e *entry) {
	if e.state.Gone() {
		s.accuse(e.verdict(now))
	}
}

// notify tells a member what it is accused of.
func (s *sender) notify(now member.Time, e *entry, c member.Claim) {
	if !e.mayNotify(now) {
		return
	}
	s.open(e, effect.Datagram)
	s.accuse(wire.Accuse{Subject: e.ID(), Claim: c, Accuser: e.accuser()})
}

// leaveAck confirms a goodbye.
func (s *sender) leaveAck(seq wire.Seq) {
	s.leaveAcks = wire.LeaveAck{Seq: seq}
	s.cfg.Out.Add(&s.leaveAcks)
}

// observed tells a peer from where its datagrams come.
func (s *sender) observed(at netip.AddrPort) {
	s.observe.Addr = at
	s.cfg.Out.Add(&s.observe)
}

// spreadAccuse makes an accusation a rumor.
func (s *sender) spreadAccuse(key effect.RumorKey, a wire.Accuse) {
	s.accuses = a
	s.cfg.Out.Spread(key, &s.accuses)
}

// spreadRecord makes the record of a member a rumor.
func (s *sender) spreadRecord(e *entry) {
	s.cfg.Out.SpreadRecord(membership(e.ID()), e.SignedRecord)
}

// spreadRefusal spreads as a rumor that the host of a suspect refuses the streams of a member.
func (s *sender) spreadRefusal(e *entry, by member.NodeID) {
	s.refusals = wire.Refusal{Subject: e.ID(), Claim: e.claim(), Accuser: by}
	key := suspicionKey(e.ID(), by)
	key.Kind = effect.Refusal
	s.cfg.Out.Spread(key, &s.refusals)
}

// suspicionKey keeps the rumors of different accusers apart, since each confirms the
// suspicion.
func suspicionKey(subject, accuser member.NodeID) effect.RumorKey {
	var detail uint64
	for _, b := range accuser[:8] {
		detail = detail<<8 | uint64(b)
	}
	return effect.RumorKey{Kind: effect.Suspicion, Subject: subject, Detail: detail}
}

func membership(id member.NodeID) effect.RumorKey {
	return effect.RumorKey{Kind: effect.Membership, Subject: id}
}
