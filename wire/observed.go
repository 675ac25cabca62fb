package wire

import "net/netip"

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
