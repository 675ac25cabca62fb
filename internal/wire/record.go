package wire

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Record is what a node says about itself, signed with its own key: its name, its addresses, and
// that it is alive or has left. Others pass it on unchanged.
type Record struct {
	ID        member.NodeID
	PublicKey [PublicKeySize]byte
	Protocol  Protocol // the newest version that the node speaks
	Claim     member.Claim
	Name      member.Name
	Addrs     []netip.AddrPort // in order of preference, 1..AddrsMax
	// Anchor lets others recognise the first sealed session of the node in this epoch; zero if it
	// has none. [Start] also derives the numbers of the node's writes from it.
	Anchor    [AnchorSize]byte
	Signature [SignatureSize]byte
}

// Type implements [Message].
func (*Record) Type() Type { return TypeRecord }

// AppendSigned appends the part of the body that the signature covers.
func (m *Record) AppendSigned(b []byte) []byte {
	b = append(b, m.ID[:]...)
	b = append(b, m.PublicKey[:]...)
	b = append(b, byte(m.Protocol))
	b = appendClaim(b, m.Claim)
	b = binary.AppendUvarint(b, uint64(len(m.Name)))
	b = append(b, m.Name...)
	b = binary.AppendUvarint(b, uint64(len(m.Addrs)))
	for _, a := range m.Addrs {
		b = appendAddr(b, a)
	}
	return append(b, m.Anchor[:]...)
}

// AppendBody implements [Message].
func (m *Record) AppendBody(b []byte) []byte {
	return append(m.AppendSigned(b), m.Signature[:]...)
}

// Decode reads a body; the error is a [*DecodeError]. It reuses m.Addrs and
// allocates the name only when it differs from the one m held.
func (m *Record) Decode(body []byte) error {
	r := reader{b: body}
	m.ID = r.id("record id")
	copy(m.PublicKey[:], r.take(PublicKeySize, "record public key"))
	m.Protocol = Protocol(r.u8("record protocol"))
	m.Claim = r.claim("record claim")
	if s := m.Claim.State; r.err == nil && s != member.Alive && s != member.Left {
		r.fail("record claim") // a node does not call itself suspect or dead
	}
	name := r.take(r.length(member.NameMax, "record name"), "record name")
	if string(name) != string(m.Name) {
		m.Name = member.Name(name)
	}
	if r.err == nil && m.Name.Validate() != nil {
		r.fail("record name")
	}
	n := r.length(AddrsMax, "record addresses")
	m.Addrs = m.Addrs[:0]
	for range n {
		m.Addrs = append(m.Addrs, r.addr("record address"))
	}
	if n == 0 {
		r.fail("record addresses")
	}
	copy(m.Anchor[:], r.take(AnchorSize, "record anchor"))
	copy(m.Signature[:], r.take(SignatureSize, "record signature"))
	return r.done()
}

// SignedPart returns the part of an encoded body that the signature covers; the
// body must have been decoded without error.
func SignedPart(body []byte) []byte { return body[:len(body)-SignatureSize] }

// SignedRecord is the encoded body of a record that has been decoded without error. It takes
// half the memory of a [Record]. Its methods read single fields.
type SignedRecord string

// protocolAt is the offset of the protocol version in a [SignedRecord]. The claim follows.
const protocolAt = member.NodeIDSize + PublicKeySize

// ID returns [Record.ID].
func (r SignedRecord) ID() member.NodeID { return member.NodeID([]byte(r[:member.NodeIDSize])) }

// PublicKey returns [Record.PublicKey].
func (r SignedRecord) PublicKey() [PublicKeySize]byte {
	return [PublicKeySize]byte([]byte(r[member.NodeIDSize:protocolAt]))
}

// Claim returns [Record.Claim].
func (r SignedRecord) Claim() member.Claim {
	c, _ := r.claim()
	return c
}

// claim also returns the offset of the next field.
func (r SignedRecord) claim() (c member.Claim, next int) {
	epoch, at := r.uvarint(protocolAt + 2)
	incarnation, at := r.uvarint(at)
	return member.Claim{
		State: member.State(r[protocolAt+1]), Epoch: member.Epoch(epoch), Incarnation: member.Incarnation(incarnation),
	}, at
}

// Name returns [Record.Name]. It shares the memory of the record.
func (r SignedRecord) Name() member.Name {
	n, _ := r.name()
	return n
}

func (r SignedRecord) name() (n member.Name, next int) {
	_, at := r.claim()
	size, at := r.uvarint(at)
	next = at + int(size)
	return member.Name(r[at:next]), next
}

// Addr returns the first of [Record.Addrs].
func (r SignedRecord) Addr() netip.AddrPort {
	_, at := r.name()
	_, at = r.uvarint(at) // how many there are
	a, _ := r.addr(at)
	return a
}

// AppendAddrs appends [Record.Addrs].
func (r SignedRecord) AppendAddrs(dst []netip.AddrPort) []netip.AddrPort {
	_, at := r.name()
	count, at := r.uvarint(at)
	for range count {
		var a netip.AddrPort
		a, at = r.addr(at)
		dst = append(dst, a)
	}
	return dst
}

// IsAt reports whether an IP address is one of [Record.Addrs]. It ignores the IPv6 zone of ip.
func (r SignedRecord) IsAt(ip netip.Addr) bool {
	var room [AddrsMax]netip.AddrPort
	return slices.ContainsFunc(r.AppendAddrs(room[:0]), func(a netip.AddrPort) bool { return a.Addr() == ip.WithZone("") })
}

// addr reads an address, and returns where the next field begins.
func (r SignedRecord) addr(at int) (a netip.AddrPort, next int) {
	var ip netip.Addr
	var v4 [4]byte
	var v6 [16]byte
	if r[at] == 4 {
		next = at + 1 + copy(v4[:], r[at+1:])
		ip = netip.AddrFrom4(v4)
	} else {
		next = at + 1 + copy(v6[:], r[at+1:])
		ip = netip.AddrFrom16(v6)
	}
	return netip.AddrPortFrom(ip, uint16(r[next])<<8|uint16(r[next+1])), next + 2
}

// uvarint reads a varint, and also returns the offset of the next field.
func (r SignedRecord) uvarint(at int) (v uint64, next int) {
	for shift := 0; ; shift += 7 {
		b := r[at]
		at++
		v |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return v, at
		}
	}
}

// Anchor returns [Record.Anchor].
func (r SignedRecord) Anchor() (anchor [AnchorSize]byte) {
	copy(anchor[:], r[len(r)-SignatureSize-AnchorSize:])
	return anchor
}

// Describe implements [Message].
func (m *Record) Describe() string {
	var addrs []string
	for _, a := range m.Addrs {
		addrs = append(addrs, a.String())
	}
	return fmt.Sprintf("record %s %s name=%s addr=%s", m.ID.Short(), m.Claim, m.Name, strings.Join(addrs, ","))
}

// Accuse is a claim of one member about another. State Suspect and Dead mean what they say.
// State Left means that an operator has retired a dead member. State Alive means that the member
// is alive, but many fail to reach it.
//
// It is not signed, so a member could make false accusations. They do no lasting harm, since a
// member that is alive refutes them with a higher incarnation (SWIM section 4.2).
type Accuse struct {
	Subject member.NodeID
	Claim   member.Claim
	Accuser member.NodeID
	// Age is how long the sender has known the claim, in whole seconds on the wire. With it all
	// members forget a death at about the same time, and do not learn of it again from each
	// other.
	Age time.Duration
}

// ageMaxSeconds bounds the age: a year, and longer than any member remembers a death.
const ageMaxSeconds = 366 * 24 * 3600

// Type implements [Message].
func (*Accuse) Type() Type { return TypeAccuse }

// AppendBody implements [Message].
func (m *Accuse) AppendBody(b []byte) []byte {
	b = append(b, m.Subject[:]...)
	b = appendClaim(b, m.Claim)
	b = append(b, m.Accuser[:]...)
	return binary.AppendUvarint(b, wholeSeconds(m.Age))
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Accuse) Decode(body []byte) error {
	r := reader{b: body}
	m.Subject = r.id("accuse subject")
	m.Claim = r.claim("accuse claim")
	m.Accuser = r.id("accuse accuser")
	m.Age = r.age("accuse age")
	return r.done()
}

// Describe implements [Message].
func (m *Accuse) Describe() string {
	s := fmt.Sprintf("accuse %s %s by %s", m.Subject.Short(), m.Claim, m.Accuser.Short())
	return s + when(m.Age >= time.Second, " age=%s", m.Age.Truncate(time.Second))
}

func appendClaim(b []byte, c member.Claim) []byte {
	b = append(b, byte(c.State))
	b = binary.AppendUvarint(b, uint64(c.Epoch))
	return binary.AppendUvarint(b, uint64(c.Incarnation))
}

func (r *reader) claim(what string) member.Claim {
	s := r.state(what)
	return member.Claim{
		State:       s,
		Epoch:       member.Epoch(r.uvarint(what)),
		Incarnation: member.Incarnation(r.uvarint(what)),
	}
}

func wholeSeconds(d time.Duration) uint64 {
	return uint64(min(max(d/time.Second, 0), ageMaxSeconds))
}

func (r *reader) age(what string) time.Duration {
	return time.Duration(r.length(ageMaxSeconds, what)) * time.Second
}
