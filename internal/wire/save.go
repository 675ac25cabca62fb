package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/hearsay-gossip/hearsay/member"
)

// Save asks a member to put the sender's writes of shared facts on its disk, and to answer with [Saved].
//
//	epoch (uvarint) | after (uvarint) | count (uvarint) | hop (0 or 17)
type Save struct {
	Epoch member.Epoch // of the sender
	// Writes begins with the first write of that epoch, and is not empty.
	Writes Run
	Hop    Hop
}

// Type implements [Message].
func (*Save) Type() Type { return TypeSave }

// AppendBody implements [Message].
func (m *Save) AppendBody(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(m.Epoch))
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.Writes.After), m.Writes.To-m.Writes.After)
	return m.Hop.append(b)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Save) Decode(body []byte) error {
	r := reader{b: body}
	m.Epoch = member.Epoch(r.uvarint("save epoch"))
	after := r.uvarint("save after")
	if after >= SeqMax {
		r.fail("save after")
	}
	count := r.seq("save count")
	if count > SeqMax-after {
		r.fail("save count")
	}
	m.Writes, m.Hop = Run{After: after, To: after + count}, r.hop()
	return r.done()
}

// Describe implements [Message].
func (m *Save) Describe() string {
	return fmt.Sprintf("save %d.%d-%d%s", m.Epoch, m.Writes.After+1, m.Writes.To, m.Hop.describe())
}

// Saved answers a [Save]. It is about all writes of the receiver up to one, which may be later than was asked for.
//
//	status (1) | epoch (uvarint) | seq (uvarint) | holder (uvarint) | hop (0 or 17)
type Saved struct {
	Status SaveStatus
	Epoch  member.Epoch // of the receiver
	Seq    uint64       // of the last write
	Holder member.Epoch // of the sender, which may have another disk in its next one
	Hop    Hop
}

// SaveStatus says what has become of a [Save].
type SaveStatus uint8

// The statuses.
const (
	SaveDone   SaveStatus = iota // the writes are on the sender's disk, and its readers see them
	SaveFailed                   // its disk fails or hangs
	SaveNoDisk                   // it has no disk in this epoch
	saveStatuses
)

// Type implements [Message].
func (*Saved) Type() Type { return TypeSaved }

// AppendBody implements [Message].
func (m *Saved) AppendBody(b []byte) []byte {
	b = binary.AppendUvarint(append(b, byte(m.Status)), uint64(m.Epoch))
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.Seq), uint64(m.Holder))
	return m.Hop.append(b)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Saved) Decode(body []byte) error {
	r := reader{b: body}
	if m.Status = SaveStatus(r.u8("saved status")); m.Status >= saveStatuses {
		r.fail("saved status")
	}
	m.Epoch, m.Seq = member.Epoch(r.uvarint("saved epoch")), r.seq("saved seq")
	m.Holder = member.Epoch(r.uvarint("saved holder"))
	m.Hop = r.hop()
	return r.done()
}

// Describe implements [Message].
func (m *Saved) Describe() string {
	status := [...]string{"done", "failed", "no-disk"}[m.Status]
	return fmt.Sprintf("saved %d.%d %s holder=%d%s", m.Epoch, m.Seq, status, m.Holder, m.Hop.describe())
}

// Hop ends a [Save] or a [Saved] that goes through a third member, the helper. The zero value is that of a direct
// message, and takes no bytes.
//
//	forwarded (1) | peer (16)
type Hop struct {
	// Forwarded is set if the sender is the helper, and Peer has made the message. Otherwise the receiver is the helper,
	// and passes it on to Peer.
	Forwarded bool
	Peer      member.NodeID
}

func (h Hop) append(b []byte) []byte {
	switch {
	case h.Peer.IsZero():
		return b
	case h.Forwarded:
		return append(append(b, 1), h.Peer[:]...)
	}
	return append(append(b, 0), h.Peer[:]...)
}

func (r *reader) hop() Hop {
	if !r.more() {
		return Hop{}
	}
	h := Hop{Forwarded: r.flag("hop forwarded"), Peer: r.id("hop peer")}
	if h.Peer.IsZero() {
		r.fail("hop peer")
	}
	return h
}

func (h Hop) describe() string {
	switch {
	case h.Peer.IsZero():
		return ""
	case h.Forwarded:
		return " from=" + h.Peer.Short()
	}
	return " for=" + h.Peer.Short()
}
