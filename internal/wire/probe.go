package wire

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Seq matches an answer to its question. It starts at a random number, so that an answer to an
// earlier run of the sender matches nothing.
type Seq uint32

// Root is a hash of all that a node knows of members and their metadata. Nodes with the same
// root have nothing to compare.
type Root uint64

// Ping asks the receiver to answer with an [Ack] (SWIM section 3.1).
type Ping struct {
	Seq  Seq
	Root Root // the sender's, which the receiver compares with its own
}

// Type implements [Message].
func (*Ping) Type() Type { return TypePing }

// AppendBody implements [Message].
func (m *Ping) AppendBody(b []byte) []byte { return appendSeqRoot(b, m.Seq, m.Root) }

// Decode reads a body; the error is a [*DecodeError].
func (m *Ping) Decode(body []byte) error {
	r := reader{b: body}
	m.Seq, m.Root = Seq(r.u32("ping seq")), Root(r.u64("ping root"))
	return r.done()
}

// Describe implements [Message].
func (m *Ping) Describe() string { return fmt.Sprintf("ping seq=%d", m.Seq) }

// Ack answers a [Ping]. A helper also sends one to the member that has asked it by a [PingReq]
// (SWIM section 3.1).
type Ack struct {
	Seq     Seq // of the ping or ping-req that it answers
	Root    Root
	Relayed bool // sent by a helper: it proves that the target is alive, and not that the path to it works
}

// Type implements [Message].
func (*Ack) Type() Type { return TypeAck }

// AppendBody implements [Message].
func (m *Ack) AppendBody(b []byte) []byte {
	return append(appendSeqRoot(b, m.Seq, m.Root), flag(m.Relayed))
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Ack) Decode(body []byte) error {
	r := reader{b: body}
	m.Seq, m.Root = Seq(r.u32("ack seq")), Root(r.u64("ack root"))
	m.Relayed = r.flag("ack relayed")
	return r.done()
}

// Describe implements [Message].
func (m *Ack) Describe() string {
	return fmt.Sprintf("ack seq=%d", m.Seq) + when(m.Relayed, " relayed")
}

// PingReq asks a helper to probe Target for the sender (SWIM section 3.1).
type PingReq struct {
	Seq    Seq
	Target member.NodeID
	Addr   netip.AddrPort // the address of Target that the sender uses
	// Budget is how long the sender still waits, in whole milliseconds on the wire. The helper
	// has to send its [Nack] within that time, or it is of no use.
	Budget time.Duration
}

// Type implements [Message].
func (*PingReq) Type() Type { return TypePingReq }

// AppendBody implements [Message].
func (m *PingReq) AppendBody(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(m.Seq))
	b = append(b, m.Target[:]...)
	b = appendAddr(b, m.Addr)
	return binary.AppendUvarint(b, uint64(min(max(m.Budget/time.Millisecond, 0), budgetMaxMillis)))
}

// budgetMaxMillis bounds how long a peer can keep a helper busy: one minute is longer than any
// probe period.
const budgetMaxMillis = 60_000

// Decode reads a body; the error is a [*DecodeError].
func (m *PingReq) Decode(body []byte) error {
	r := reader{b: body}
	m.Seq = Seq(r.u32("ping-req seq"))
	m.Target = r.id("ping-req target")
	m.Addr = r.addr("ping-req address")
	m.Budget = time.Duration(r.length(budgetMaxMillis, "ping-req budget")) * time.Millisecond
	return r.done()
}

// Describe implements [Message].
func (m *PingReq) Describe() string {
	return fmt.Sprintf("ping-req seq=%d target=%s budget=%s", m.Seq, m.Target.Short(), m.Budget)
}

// Nack tells the sender of a [PingReq] that the helper is healthy, but has not heard from the
// target in time (Lifeguard section IV-A).
type Nack struct{ Seq Seq }

// Type implements [Message].
func (*Nack) Type() Type { return TypeNack }

// AppendBody implements [Message].
func (m *Nack) AppendBody(b []byte) []byte {
	return binary.BigEndian.AppendUint32(b, uint32(m.Seq))
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Nack) Decode(body []byte) error {
	r := reader{b: body}
	m.Seq = Seq(r.u32("nack seq"))
	return r.done()
}

// Describe implements [Message].
func (m *Nack) Describe() string { return fmt.Sprintf("nack seq=%d", m.Seq) }

func appendSeqRoot(b []byte, seq Seq, root Root) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(seq))
	return binary.BigEndian.AppendUint64(b, uint64(root))
}

func flag(on bool) byte {
	if on {
		return 1
	}
	return 0
}

// Clock is what the wall clock of the sender shows. It follows an ack, so that the receiver
// knows how long it was on its way.
type Clock struct {
	Millis uint64 // since 1970
}

// Type implements [Message].
func (*Clock) Type() Type { return TypeClock }

// AppendBody implements [Message].
func (m *Clock) AppendBody(b []byte) []byte { return binary.AppendUvarint(b, m.Millis) }

// Decode reads a body; the error is a [*DecodeError].
func (m *Clock) Decode(body []byte) error {
	r := reader{b: body}
	m.Millis = r.uvarint("millis")
	return r.done()
}

// Describe implements [Message].
func (m *Clock) Describe() string { return fmt.Sprintf("clock %d", m.Millis) }

// Observed tells the receiver from which address its datagrams come. A member sends it when it
// cannot reach the receiver at the receiver's advertised address.
type Observed struct {
	Addr netip.AddrPort
}

// Type implements [Message].
func (*Observed) Type() Type { return TypeObserved }

// AppendBody implements [Message].
func (m *Observed) AppendBody(b []byte) []byte { return appendAddr(b, m.Addr) }

// Decode reads a body; the error is a [*DecodeError].
func (m *Observed) Decode(body []byte) error {
	r := reader{b: body}
	m.Addr = r.addr("observed address")
	return r.done()
}

// Describe implements [Message].
func (m *Observed) Describe() string { return "observed " + m.Addr.String() }
