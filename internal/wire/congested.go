package wire

// Congested says that the network has just delivered much less than its sender has sent. It rides on other
// datagrams, like the marks of ECN (RFC 3168).
type Congested struct{}

// Type implements [Message].
func (*Congested) Type() Type { return TypeCongested }

// AppendBody implements [Message].
func (*Congested) AppendBody(b []byte) []byte { return b }

// Decode reads a body, which is empty; the error is a [*DecodeError].
func (*Congested) Decode(body []byte) error {
	r := reader{b: body}
	return r.done()
}

// Describe implements [Message].
func (*Congested) Describe() string { return "congested" }
