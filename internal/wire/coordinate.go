package wire

import (
	"encoding/binary"
	"fmt"
	"strings"
)

// Coordinate is the position of its sender in a space in which distances are round-trip times
// (Vivaldi, SIGCOMM 2004). It follows an ack. A different kind of space would get another
// message type.
type Coordinate struct {
	// Axes are the position, in microseconds.
	Axes [CoordinateAxes]int32
	// Height is the part of all round trips that the member adds itself, such as that of a slow
	// last link, in microseconds.
	Height uint32
	// Adjustment corrects errors of the position, in microseconds. It may be negative.
	Adjustment int32
	// Error is the relative error that the sender expects, in 1/1024: at 1,024 an estimate is
	// wrong by its whole length.
	Error uint16
}

// Type implements [Message].
func (*Coordinate) Type() Type { return TypeCoordinate }

// AppendBody implements [Message].
func (m *Coordinate) AppendBody(b []byte) []byte {
	for _, a := range m.Axes {
		b = appendSigned(b, a)
	}
	b = binary.AppendUvarint(b, uint64(m.Height))
	b = appendSigned(b, m.Adjustment)
	return binary.AppendUvarint(b, uint64(m.Error))
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Coordinate) Decode(body []byte) error {
	r := reader{b: body}
	for i := range m.Axes {
		m.Axes[i] = r.signed(CoordinateMax, "coordinate axis")
	}
	m.Height = uint32(r.length(CoordinateMax, "coordinate height"))
	m.Adjustment = r.signed(CoordinateMax, "coordinate adjustment")
	m.Error = uint16(r.length(CoordinateErrorMax, "coordinate error"))
	return r.done()
}

// Describe implements [Message].
func (m *Coordinate) Describe() string {
	axes := strings.Trim(fmt.Sprint(m.Axes), "[]")
	return fmt.Sprintf("coordinate (%s) height=%d adjustment=%d error=%d", axes, m.Height, m.Adjustment, m.Error)
}

// appendSigned appends a varint in which the sign is the lowest bit, so that
// small numbers are short on both sides of 0.
func appendSigned(b []byte, v int32) []byte {
	return binary.AppendUvarint(b, uint64(uint32(v<<1)^uint32(v>>31)))
}

// signed reads what appendSigned has written. The value must be between -limit and limit.
func (r *reader) signed(limit int, what string) int32 {
	v := uint32(r.length(2*limit, what))
	return int32(v>>1) ^ -int32(v&1)
}
