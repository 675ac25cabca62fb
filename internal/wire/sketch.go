package wire

import (
	"encoding/binary"
	"fmt"
)

// SketchWant asks for a part of the receiver's sketch: coded symbols of all writes whose values
// are still present there; see package sketch.
type SketchWant struct {
	From  uint64 // how many symbols the sender has already
	Mark  uint64 // identifies the set that these symbols are of
	Count uint64
}

// Type implements [Message].
func (*SketchWant) Type() Type { return TypeSketchWant }

// AppendBody implements [Message].
func (m *SketchWant) AppendBody(b []byte) []byte {
	b = binary.AppendUvarint(b, m.From)
	b = binary.AppendUvarint(b, m.Mark)
	return binary.AppendUvarint(b, m.Count)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *SketchWant) Decode(body []byte) error {
	r := reader{b: body}
	m.From = uint64(r.length(SymbolsMax, "sketch-want from"))
	m.Mark = r.uvarint("sketch-want mark")
	m.Count = uint64(r.length(SymbolsMax, "sketch-want count"))
	return r.done()
}

// Describe implements [Message].
func (m *SketchWant) Describe() string { return fmt.Sprintf("sketch-want %d from %d", m.Count, m.From) }

// Gist is the beginning of the sender's sketch. It asks for as many symbols of the receiver's
// sketch as are needed to find the difference. Its content is defined in package sketch.
type Gist struct{ Gist []byte }

// Type implements [Message].
func (*Gist) Type() Type { return TypeGist }

// AppendBody implements [Message].
func (m *Gist) AppendBody(b []byte) []byte { return append(b, m.Gist...) }

// Decode takes a body, which the message then aliases; it never fails.
func (m *Gist) Decode(body []byte) error {
	m.Gist = body
	return nil
}

// Describe implements [Message].
func (m *Gist) Describe() string { return fmt.Sprintf("gist of %d bytes", len(m.Gist)) }

// Sketch is a run of coded symbols, as defined in package sketch. It is empty if the gist that
// it answers was enough.
type Sketch struct{ Run []byte }

// Type implements [Message].
func (*Sketch) Type() Type { return TypeSketch }

// AppendBody implements [Message].
func (m *Sketch) AppendBody(b []byte) []byte { return append(b, m.Run...) }

// Decode takes a body, which the message then aliases; it never fails.
func (m *Sketch) Decode(body []byte) error {
	m.Run = body
	return nil
}

// Describe implements [Message].
func (m *Sketch) Describe() string { return fmt.Sprintf("sketch of %d bytes", len(m.Run)) }

// Fate says what has become of some writes.
type Fate uint8

const (
	// FateUnknown is a question. The sender has these writes, and the receiver seems to lack
	// them. The receiver should say which of them are dead.
	FateUnknown Fate = iota
	// FateDead: the sender had these writes, and all of them have been permanently replaced or
	// deleted.
	FateDead
	fateEnd
)

var fateNames = [fateEnd]string{"in doubt", "dead"}

// Dots is about single writes, and says what has become of them.
type Dots struct {
	Fate Fate
	list []byte
}

// Type implements [Message].
func (*Dots) Type() Type { return TypeDots }

// SetList sets the list of writes, as encoded entries of a vector. An origin may have several
// entries.
func (m *Dots) SetList(encoded []byte) { m.list = encoded }

// Empty reports whether the list has no entries.
func (m *Dots) Empty() bool { return len(m.list) == 0 }

// AppendBody implements [Message].
func (m *Dots) AppendBody(b []byte) []byte { return append(append(b, byte(m.Fate)), m.list...) }

// Decode reads a body, which the message then aliases, and checks the whole list;
// the error is a [*DecodeError]. [Dots.Next] walks it.
func (m *Dots) Decode(body []byte) error {
	r := reader{b: body}
	m.Fate = Fate(r.below(int(fateEnd), "dots fate"))
	m.list = r.rest()
	for e := (VectorEntry{}); r.more(); {
		r.vectorEntry(&e)
	}
	return r.err
}

// Next takes the first entry off the list; false when none is left.
func (m *Dots) Next(e *VectorEntry) bool { return nextEntry(&m.list, e) }

// Describe implements [Message].
func (m *Dots) Describe() string {
	return "dots " + fateNames[m.Fate] + describeEntries(m.list)
}
