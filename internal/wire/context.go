package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/hearsay-gossip/hearsay/member"
)

// Context follows an [Ack], and says which writes of shared facts its sender knows. After a [Ping] it is empty, and asks
// for [Roots] with the ack if they are the same as those of the ping.
type Context struct {
	// Root is [Roots.Context]. It is 0, and the body is empty, if the sender knows no write that the
	// sender of the ping lacked.
	Root uint64
	// Sliced says that Slices follow a root that is not 0. A sender that knows many origins adds them.
	Sliced bool
	Slices SliceHashes
}

// Type implements [Message].
func (*Context) Type() Type { return TypeContext }

// AppendBody implements [Message].
func (m *Context) AppendBody(b []byte) []byte {
	if m.Root == 0 {
		return b
	}
	b = binary.BigEndian.AppendUint64(b, m.Root)
	if m.Sliced {
		b = m.Slices.AppendBody(b)
	}
	return b
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Context) Decode(body []byte) error {
	*m = Context{}
	r := reader{b: body}
	if len(body) == 0 {
		return nil
	}
	m.Root = r.u64("context root")
	if m.Root == 0 {
		r.fail("context root")
	}
	m.Sliced = r.off < len(body)
	for i := 0; m.Sliced && i < Slices; i++ {
		m.Slices[i] = r.u32("context slice")
	}
	return r.done()
}

// Describe implements [Message].
func (m *Context) Describe() string {
	if m.Root == 0 {
		return "context same"
	}
	return fmt.Sprintf("context %04x", m.Root>>48)
}

// Echo follows a [Digest], or a [Vector] that is wanted only for a comparison, and again the message
// that answers it. So the asker can tell when it has asked, however late the answer is.
type Echo struct{ Value uint32 }

// Type implements [Message].
func (*Echo) Type() Type { return TypeEcho }

// AppendBody implements [Message].
func (m *Echo) AppendBody(b []byte) []byte { return binary.BigEndian.AppendUint32(b, m.Value) }

// Decode reads a body; the error is a [*DecodeError].
func (m *Echo) Decode(body []byte) error {
	r := reader{b: body}
	m.Value = r.u32("echo value")
	return r.done()
}

// Describe implements [Message].
func (*Echo) Describe() string { return "echo" }

// Unsure follows a [Context] or the [Echo] of an answer. Its sender may lack data itself, so the answer
// is no evidence. It may name some of that data, for members that have no path to its holder.
type Unsure struct {
	// Holder has data that is overdue at the sender. If it is zero, the body is empty.
	Holder member.NodeID
	// AgeMillis is how long ago a member last saw that.
	AgeMillis uint64
	// Generation and Version name the metadata of the holder.
	Generation Generation
	Version    Version
}

// Type implements [Message].
func (*Unsure) Type() Type { return TypeUnsure }

// AppendBody implements [Message].
func (m *Unsure) AppendBody(b []byte) []byte {
	if m.Holder == (member.NodeID{}) {
		return b
	}
	b = append(b, m.Holder[:]...)
	b = binary.AppendUvarint(b, m.AgeMillis)
	b = append(b, 0) // the kind: metadata
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.Generation)), uint64(m.Version))
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Unsure) Decode(body []byte) error {
	*m = Unsure{}
	if len(body) == 0 {
		return nil
	}
	r := reader{b: body}
	if m.Holder = r.id("unsure holder"); m.Holder == (member.NodeID{}) {
		r.fail("unsure holder")
	}
	m.AgeMillis = r.uvarint("unsure age")
	r.below(1, "unsure kind")
	m.Generation, m.Version = Generation(r.uvarint("unsure generation")), Version(r.uvarint("unsure version"))
	return r.done()
}

// Describe implements [Message].
func (m *Unsure) Describe() string {
	if m.Holder.IsZero() {
		return "unsure"
	}
	return "unsure of metadata at " + m.Holder.Short()
}

// Published follows the [Ack] of a ping with another root, and names the latest metadata of its sender. So a
// member finds out what it lacks even if the path loses the larger answer to a [Digest].
type Published struct {
	Generation Generation
	Version    Version
}

// Type implements [Message].
func (*Published) Type() Type { return TypePublished }

// AppendBody implements [Message].
func (m *Published) AppendBody(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.Generation)), uint64(m.Version))
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Published) Decode(body []byte) error {
	r := reader{b: body}
	m.Generation, m.Version = Generation(r.uvarint("published generation")), Version(r.uvarint("published version"))
	return r.done()
}

// Describe implements [Message].
func (m *Published) Describe() string { return fmt.Sprintf("published %d@%d", m.Generation, m.Version) }
