package wire

import (
	"encoding/binary"
	"fmt"
)

// Context follows an [Ack], and says which writes of shared facts its sender knows.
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
// is no evidence.
type Unsure struct{}

// Type implements [Message].
func (*Unsure) Type() Type { return TypeUnsure }

// AppendBody implements [Message].
func (*Unsure) AppendBody(b []byte) []byte { return b }

// Decode reads a body, which is empty; the error is a [*DecodeError].
func (*Unsure) Decode(body []byte) error {
	r := reader{b: body}
	return r.done()
}

// Describe implements [Message].
func (*Unsure) Describe() string { return "unsure" }
