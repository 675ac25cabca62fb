package core

import (
	"math/bits"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// dropReason says why a payload, or a message in it, was dropped.
type dropReason uint8

const (
	dropMalformed dropReason = iota
	dropUnknownType
	dropTooMany
	dropStale
	dropEnd
)

// drops counts what was dropped, by reason.
type drops [dropEnd]uint64

// ignores reports whether a message is dropped because its sender is listed as dead or left.
func (m *Machine) ignores(id member.NodeID, t wire.Type) bool {
	return m.swim.Ignores(id) && !m.takesFromGone(id, t) && !m.admission.Refuses(id)
}

// takesFromGone reports whether a message is accepted although its sender is listed as dead or
// left. Records are accepted, and with them the metadata that follows each: a record of a new epoch voids
// the earlier metadata. So are messages in which the sender speaks about itself, and the broadcasts and
// answers of a member that has left, since its goodbye may have overtaken them.
func (m *Machine) takesFromGone(id member.NodeID, t wire.Type) bool {
	switch t {
	case wire.TypeRecord, wire.TypeState, wire.TypeDelta, wire.TypeAdvert, wire.TypeRemains, wire.TypeAccuse, wire.TypeLeave, wire.TypeSyncState:
		return true
	case wire.TypeRelay, wire.TypeRelayAck, wire.TypeReport, wire.TypeAnswer:
		v, _ := m.swim.Lookup(id)
		return v.Claim.State == member.Left
	}
	return false
}

// stale reports whether a message is a request that has waited here for so long that nobody awaits its answer.
//
// That takes long for a ping: a late ack ends a suspicion, and gets this node more time to refute the next (swim/late.go). The
// same holds for the answer of a witness. But a helper's answer counts only within the probe that asked for it.
func (m *Machine) stale(msg wire.Message, waited time.Duration) bool {
	switch msg := msg.(type) {
	case *wire.Ping:
		return waited > m.longestSuspicion()
	case *wire.PingReq:
		if asksWitness := msg.Budget >= m.cfg.Timing.ProbePeriod; asksWitness {
			return waited > max(m.longestSuspicion(), msg.Budget)
		}
		return waited > msg.Budget
	}
	return false
}

// longestSuspicion returns a time that no suspicion outlasts.
func (m *Machine) longestSuspicion() time.Duration {
	t := &m.cfg.Timing
	if !t.SuspicionGrows {
		return t.SuspicionMax
	}
	log10 := bits.Len(uint(m.Len()))/3 + 1 // or more
	return t.SuspicionMax * time.Duration(log10)
}

// Dropped returns how many messages of peers were dropped, for any reason. A driver that
// compares it before and after a step knows which peer has sent them.
func (m *Machine) Dropped() uint64 {
	count := m.swim.Dropped() + m.metadata.DroppedSignatures() + m.metadata.DroppedKeys() + m.facts.Dropped() +
		m.messages.Dropped() + m.writes.Broadcasts().Dropped() + m.writes.Malformed()
	ofMetadata, ofAdmission := m.metaSync.Drops(), m.admission.Drops()
	count += ofMetadata.NoOwner + ofMetadata.Void + ofAdmission.Rejected + ofAdmission.Obsolete
	for _, n := range m.drops {
		count += n
	}
	return count
}

// Drops calls visit with each reason for dropping a message and how often that has happened, in a
// fixed order. The metrics use the same reasons.
func (m *Machine) Drops(visit func(reason string, count uint64)) {
	visit("malformed", m.drops[dropMalformed]+m.writes.Malformed())
	visit("unknown_type", m.drops[dropUnknownType])
	visit("too_many_messages", m.drops[dropTooMany])
	visit("unknown_owner", m.metaSync.Drops().NoOwner)
	visit("void_generation", m.metaSync.Drops().Void)
	visit("rejected", m.admission.Drops().Rejected)
	visit("old_release", m.admission.Drops().Obsolete)
	visit("stale_probe", m.drops[dropStale])
	visit("sig_fail", m.swim.Drops(swim.DropSignature)+m.metadata.DroppedSignatures())
	visit("unknown_subject", m.swim.Drops(swim.DropUnknownSubject))
	visit("unproven", m.swim.Drops(swim.DropUnproven))
	visit("not_member", m.swim.Drops(swim.DropNotMember))
	visit("limit_members", m.swim.Drops(swim.DropMembersMax))
	visit("limit_relays", m.swim.Drops(swim.DropRelays))
	visit("limit_keys", m.metadata.DroppedKeys())
	visit("queue_full", m.gossip.rumors.Evicted())
	visit("tunnel_lost", m.routes.Dropped())
	m.dropsOfBroadcasts(visit)
	m.facts.Drops(visit)
}

// dropsOfBroadcasts calls visit with the drops of both machines of broadcasts, added up.
func (m *Machine) dropsOfBroadcasts(visit func(reason string, count uint64)) {
	var ofWrites []uint64
	m.writes.Broadcasts().Drops(func(_ string, count uint64) { ofWrites = append(ofWrites, count) })
	m.messages.Drops(func(reason string, count uint64) {
		visit(reason, count+ofWrites[0])
		ofWrites = ofWrites[1:]
	})
}
