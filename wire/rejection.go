package wire

import "fmt"

// ReasonMax is the longest reason of a [Rejection], in bytes.
const ReasonMax = 256

// Rejection says that its sender does not admit the receiver as a member, and why.
type Rejection struct {
	Reason []byte // text
}

// Type implements [Message].
func (*Rejection) Type() Type { return TypeRejection }

// AppendBody implements [Message].
func (m *Rejection) AppendBody(b []byte) []byte { return append(b, m.Reason...) }

// Decode reads a body; the error is a [*DecodeError].
func (m *Rejection) Decode(body []byte) error {
	r := reader{b: body}
	if len(body) > ReasonMax {
		r.fail("rejection reason")
	}
	m.Reason = r.take(len(body), "rejection reason")
	return r.done()
}

// Describe implements [Message].
func (m *Rejection) Describe() string { return fmt.Sprintf("rejection %q", m.Reason) }
