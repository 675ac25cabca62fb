package memberlist

import (
	"fmt"
	"math"
	"net/netip"
	"time"
)

// legacyType is the first byte of a message, or of a layer around messages.
type legacyType byte

// The types. Their numbers are those on the wire.
const (
	legacyTypePing legacyType = iota
	legacyTypeIndirectPing
	legacyTypeAck
	legacyTypeSuspect
	legacyTypeAlive
	legacyTypeDead
	legacyTypePushPull
	legacyTypeCompound
	legacyTypeUser
	legacyTypeCompressed
	legacyTypeEncrypted
	legacyTypeNack
	legacyTypeChecksum
	legacyTypeError
	legacyTypeLabel legacyType = 244
)

// legacyBegins reports whether a packet or stream of this protocol may begin with a byte.
func legacyBegins(first byte) bool {
	return legacyType(first) <= legacyTypeError || legacyType(first) == legacyTypeLabel
}

// Limits of the decoder, beside the size that its caller gives.
const (
	// legacyMembersMax bounds the table of members, and the list in a push/pull. It is six times the
	// largest clusters that memberlist is known to run.
	legacyMembersMax = 1 << 16
	// legacyTextMax bounds names, metadata and texts of errors. Metadata should have 512 bytes at most,
	// but memberlist does not check what programs write into their own node.
	legacyTextMax = 1 << 14
)

// legacyState is what is claimed about a member.
type legacyState uint8

// The states. Their numbers are those on the wire.
const (
	legacyAlive legacyState = iota
	legacySuspect
	legacyDead
	legacyLeft
)

// Live reports whether the member is expected to answer.
func (s legacyState) Live() bool { return s <= legacySuspect }

// legacyVersions are the lowest, highest and current version of the protocol, and then those of the
// program.
type legacyVersions [6]byte

// legacyMember is a claim about a node. Values that a [Machine] returns never change.
type legacyMember struct {
	Name string
	// Addr keeps the form, of 4 or 16 bytes, in which the node gave its IPv4 address. Old nodes
	// take the other form for another address.
	Addr        netip.AddrPort
	Meta        []byte
	Versions    legacyVersions
	Incarnation uint32
	State       legacyState
	Since       time.Time // when it entered State; not on the wire
}

// legacyMessage is any message. Fields that its type does not have are zero.
type legacyMessage struct {
	Type legacyType
	// Seq pairs an ack or nack with its ping.
	Seq uint32
	// Member is the target of a ping, or the subject of an alive, suspect or dead message.
	Member legacyMember
	// From is the accuser of Member, or the node that waits for the ack at Source.
	From   string
	Source netip.AddrPort
	// Nack asks the helper of an indirect ping to say so if the target does not answer.
	Nack bool
	// Payload is the program's message, state or part of an ack, or the text of an error.
	Payload []byte

	// Members, Join and Greeting are those of a push/pull.
	Members  []legacyMember
	Join     bool
	Greeting legacyGreeting
}

// legacyGreeting is what nodes that also speak hearsay's protocol add to a push/pull. Old nodes ignore it.
type legacyGreeting struct {
	ID      string // of the sender in hearsay; empty for an old node
	Name    string // of the sender
	To      string // if set, a receiver with another name refuses
	Bare    bool   // the programs take no part: there are no states
	Refusal string // why the sender of an answer does not accept the join
}

// Encode returns a message as it is in a packet.
func (m *legacyMessage) Encode() []byte {
	if m.Type == legacyTypeUser {
		return append([]byte{byte(legacyTypeUser)}, m.Payload...)
	}
	return m.EncodeForStream()
}

// EncodeForStream returns a message as it is on a stream.
func (m *legacyMessage) EncodeForStream() []byte {
	f, who := legacyNewFields([]byte{byte(m.Type)}), &m.Member
	switch m.Type {
	case legacyTypeIndirectPing:
		f.address("Target", "Port", who.Addr).flag("Nack", m.Nack)
		fallthrough
	case legacyTypePing:
		f.number("SeqNo", m.Seq).text("Node", who.Name)
		if m.Source.IsValid() {
			f.address("SourceAddr", "SourcePort", m.Source).text("SourceNode", m.From)
		}
	case legacyTypeAck:
		f.number("SeqNo", m.Seq).raw("Payload", m.Payload)
	case legacyTypeNack:
		f.number("SeqNo", m.Seq)
	case legacyTypeSuspect, legacyTypeDead:
		f.number("Incarnation", who.Incarnation).text("Node", who.Name).text("From", m.From)
	case legacyTypeAlive:
		f.member("Node", who)
	case legacyTypeError:
		f.text("Error", string(m.Payload))
	case legacyTypeUser:
		return append(f.number("UserMsgLen", uint32(len(m.Payload))).b, m.Payload...)
	case legacyTypePushPull:
		f.number("Nodes", uint32(len(m.Members))).number("UserStateLen", uint32(len(m.Payload))).flag("Join", m.Join)
		if g := m.Greeting; g != (legacyGreeting{}) {
			f.text("HearsayID", g.ID).text("HearsayName", g.Name).text("HearsayTo", g.To)
			f.flag("HearsayBare", g.Bare).text("HearsayRefusal", g.Refusal)
		}
		for i := range m.Members {
			f = legacyNewFields(f.b).member("Name", &m.Members[i]).number("State", uint32(m.Members[i].State))
		}
		return append(f.b, m.Payload...)
	default:
		panic(fmt.Sprintf("encode: type %d is no message", m.Type))
	}
	return f.b
}

func (f *legacyFields) address(ipKey, portKey string, addr netip.AddrPort) *legacyFields {
	return f.raw(ipKey, addr.Addr().AsSlice()).number(portKey, uint32(addr.Port()))
}

func (f *legacyFields) member(nameKey string, m *legacyMember) *legacyFields {
	f.text(nameKey, m.Name).address("Addr", "Port", m.Addr).raw("Meta", m.Meta)
	return f.number("Incarnation", m.Incarnation).raw("Vsn", m.Versions[:])
}

// message reads what follows the type of a message on a stream. Packets differ only in user messages.
func (d *legacyDecoder) message(t legacyType) *legacyMessage {
	m := &legacyMessage{Type: t}
	switch t {
	case legacyTypePing, legacyTypeIndirectPing, legacyTypeAck, legacyTypeNack, legacyTypeSuspect, legacyTypeAlive, legacyTypeDead, legacyTypePushPull, legacyTypeUser, legacyTypeError:
	default:
		d.fail(fmt.Errorf("%w: unknown type %d", errLegacyMalformed, t))
	}
	var members, size uint64
	d.entries(func(key string) bool {
		switch key {
		case "SeqNo":
			m.Seq = uint32(d.number(math.MaxUint32))
		case "From", "SourceNode":
			m.From = d.text()
		case "SourceAddr":
			d.ip(&m.Source)
		case "SourcePort":
			d.port(&m.Source)
		case "Nack":
			m.Nack = d.number(1) == 1
		case "Payload":
			m.Payload = d.raw(math.MaxUint32)
		case "Error":
			m.Payload = d.raw(legacyTextMax)
		case "Nodes":
			members = d.number(legacyMembersMax)
		case "UserStateLen", "UserMsgLen":
			size = d.number(math.MaxUint32)
		case "Join":
			m.Join = d.number(1) == 1
		default:
			return d.memberField(key, &m.Member) || d.greetingField(key, &m.Greeting)
		}
		return true
	})
	for ; t == legacyTypePushPull && members > 0 && d.err == nil; members-- {
		var listed legacyMember
		d.entries(func(key string) bool { return d.memberField(key, &listed) })
		m.Members = append(m.Members, listed)
	}
	if t == legacyTypePushPull || t == legacyTypeUser {
		m.Payload = d.take(size)
	}
	return m
}

func (d *legacyDecoder) memberField(key string, m *legacyMember) bool {
	switch key {
	case "Node", "Name":
		m.Name = d.text()
	case "Addr", "Target":
		d.ip(&m.Addr)
	case "Port":
		d.port(&m.Addr)
	case "Meta":
		m.Meta = d.raw(legacyTextMax)
	case "Vsn":
		copy(m.Versions[:], d.raw(legacyTextMax))
	case "Incarnation":
		m.Incarnation = uint32(d.number(math.MaxUint32))
	case "State":
		m.State = legacyState(d.number(uint64(legacyLeft)))
	default:
		return false
	}
	return true
}

func (d *legacyDecoder) greetingField(key string, g *legacyGreeting) bool {
	switch key {
	case "HearsayID":
		g.ID = d.text()
	case "HearsayName":
		g.Name = d.text()
	case "HearsayTo":
		g.To = d.text()
	case "HearsayBare":
		g.Bare = d.number(1) == 1
	case "HearsayRefusal":
		g.Refusal = d.text()
	default:
		return false
	}
	return true
}

// ip reads an address. One that has neither 4 nor 16 bytes is not valid.
func (d *legacyDecoder) ip(into *netip.AddrPort) {
	ip, _ := netip.AddrFromSlice(d.raw(16))
	*into = netip.AddrPortFrom(ip, into.Port())
}

func (d *legacyDecoder) port(into *netip.AddrPort) {
	*into = netip.AddrPortFrom(into.Addr(), uint16(d.number(math.MaxUint16)))
}
