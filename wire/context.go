package wire

import (
	"encoding/binary"
	"fmt"
)

// Context follows an [Ack], and says which writes of shared facts its sender knows. An empty one
// also marks the [Vector] before it as part of a comparison, which asks for no writes.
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
