package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/hearsay-gossip/hearsay/member"
)

// Refusal says that the process of a member has probably ended: its host answers, but refuses
// connections to the member's port. A firewall may do the same for a member that is alive.
type Refusal struct {
	Subject member.NodeID
	// Claim has the epoch and incarnation that this is about. Its state is Alive while only a
	// few members are told, and Suspect when everybody is. Then it is an accusation as well.
	// Dead says that the crash is proven; Accuser is then the member that passes this on.
	Claim   member.Claim
	Accuser member.NodeID // the member whose connection was refused
}

// Type implements [Message].
func (*Refusal) Type() Type { return TypeRefusal }

// AppendBody implements [Message].
func (m *Refusal) AppendBody(b []byte) []byte {
	b = append(b, m.Subject[:]...)
	b = appendClaim(b, m.Claim)
	return append(b, m.Accuser[:]...)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Refusal) Decode(body []byte) error {
	r := reader{b: body}
	m.Subject = r.id("refusal subject")
	m.Claim = r.claim("refusal claim")
	m.Accuser = r.id("refusal accuser")
	return r.done()
}

// Describe implements [Message].
func (m *Refusal) Describe() string {
	return fmt.Sprintf("refusal %s %s to %s", m.Subject.Short(), m.Claim, m.Accuser.Short())
}

// Late says that a member is alive but busy. It answers pings, but so late that nobody waits for
// the answer. Its denial of a suspicion may also come too late, so the receiver should give it
// more time.
type Late struct {
	Subject member.NodeID
	Claim   member.Claim // the epoch and incarnation that this is about, as the sender knows them
	Millis  uint64       // for how long from now its silence does not count
}

// Type implements [Message].
func (*Late) Type() Type { return TypeLate }

// AppendBody implements [Message].
func (m *Late) AppendBody(b []byte) []byte {
	b = append(b, m.Subject[:]...)
	b = appendClaim(b, m.Claim)
	return binary.AppendUvarint(b, m.Millis)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Late) Decode(body []byte) error {
	r := reader{b: body}
	m.Subject = r.id("late subject")
	m.Claim = r.claim("late claim")
	m.Millis = r.uvarint("late millis")
	return r.done()
}

// Describe implements [Message].
func (m *Late) Describe() string {
	return fmt.Sprintf("late %s %s for %d ms", m.Subject.Short(), m.Claim, m.Millis)
}
