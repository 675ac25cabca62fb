package codec

import (
	"bytes"
	"encoding/json/jsontext"
	"hash/maphash"
	"io"
	"strings"
)

// A node is a parsed JSON value. Scalars keep their text, so that no number is rounded.
type node struct {
	kind     jsontext.Kind
	text     []byte // of a scalar
	members  object
	elements []*node
	hash     uint64 // of the value as it was parsed; comparing hashes keeps the cost for nested lists linear

	// In a decoded value, attach sets these. In a new value, carry sets only the first.
	unknown  object // the unknown fields of this object
	carries  bool   // there is an unknown field at some depth
	precious bool   // there is one that is not empty
	stored   uint64 // the hash of the stored value

	claimed bool // in a new value: this element of a list has been matched with an old one
}

// A member is a name in an object, with its value.
type member struct {
	name   string
	quoted []byte // the name as it is written
	value  *node

	omittable bool // a struct that is left out if its known fields are zero
	doubtful  bool // an unknown field that an UnmarshalJSON may read after all
	stranded  bool // an unknown field that cannot be written back
}

// An object is a list of members that can be searched in constant time.
type object struct {
	list  []member
	index map[string]int // built when the list is too long to scan
}

// scanMax is the length up to which a scan is cheaper than building an index.
const scanMax = 8

func (o *object) find(name string) *member {
	if len(o.list) <= scanMax {
		for i := range o.list {
			if o.list[i].name == name {
				return &o.list[i]
			}
		}
		return nil
	}
	if o.index == nil {
		o.index = make(map[string]int, len(o.list))
		for i, m := range o.list {
			o.index[m.name] = i
		}
	}
	if i, ok := o.index[name]; ok {
		return &o.list[i]
	}
	return nil
}

// add returns the new member, which is valid until the next call.
func (o *object) add(m member) *member {
	if o.index != nil {
		o.index[m.name] = len(o.list)
	}
	o.list = append(o.list, m)
	return &o.list[len(o.list)-1]
}

func newDecoder(r io.Reader) *jsontext.Decoder {
	return jsontext.NewDecoder(r, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

var hashSeed = maphash.MakeSeed()

func combine(a, b uint64) uint64 { return maphash.Comparable(hashSeed, [2]uint64{a, b}) }

// parse takes a text that encoding/json has written or accepted, so it meets no errors. The result refers to the text.
func parse(text []byte) *node {
	return parser{text, newDecoder(bytes.NewBuffer(text))}.value()
}

type parser struct {
	text []byte
	*jsontext.Decoder
}

func (p parser) value() *node {
	n := &node{kind: p.PeekKind()}
	if n.kind != '{' && n.kind != '[' {
		n.text = p.scalar()
		n.hash = maphash.Bytes(hashSeed, n.text)
		return n
	}
	n.hash = uint64(n.kind)
	_, _ = p.ReadToken()
	for p.hasMore() {
		if n.kind == '[' {
			element := p.value()
			n.elements = append(n.elements, element)
			n.hash = combine(n.hash, element.hash)
			continue
		}
		quoted := p.scalar()
		m := n.members.add(member{name: unquote(quoted), quoted: quoted, value: p.value()})
		n.hash = combine(n.hash, m.hash())
	}
	_, _ = p.ReadToken()
	return n
}

func (p parser) hasMore() bool {
	next := p.PeekKind()
	return next != '}' && next != ']' && next != 0
}

func (p parser) scalar() []byte {
	v, _ := p.ReadValue()
	end := int(p.InputOffset())
	return p.text[end-len(v) : end]
}

func unquote(quoted []byte) string {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return string(quoted[1 : len(quoted)-1])
	}
	name, _ := jsontext.AppendUnquote(nil, quoted) // it replaces invalid characters, as the decoder does
	return string(name)
}

func (m *member) hash() uint64 { return combine(maphash.String(hashSeed, m.name), m.value.hash) }

// write appends the value with its unknown fields, and without white space.
func (n *node) write(b []byte) []byte {
	switch n.kind {
	case '[':
		b = append(b, '[')
		for _, element := range n.elements {
			b = append(element.write(b), ',')
		}
		return append(bytes.TrimSuffix(b, []byte(",")), ']')
	case '{':
		b = append(b, '{')
		for _, list := range [...][]member{n.members.list, n.unknown.list} {
			for _, m := range list {
				b = append(append(b, m.quoted...), ':')
				b = append(m.value.write(b), ',')
			}
		}
		return append(bytes.TrimSuffix(b, []byte(",")), '}')
	default:
		return append(b, n.text...)
	}
}

// isEmpty reports whether the value is what a field has that no program has set.
func (n *node) isEmpty() bool {
	switch n.kind {
	case '{':
		for _, m := range n.members.list {
			if !m.value.isEmpty() {
				return false
			}
		}
		return true
	case '[':
		return len(n.elements) == 0
	case '0':
		return significantDigits(string(n.text)) == ""
	case '"':
		return string(n.text) == `""` || string(n.text) == `"0001-01-01T00:00:00Z"`
	default:
		return n.kind != 't'
	}
}

// fold returns the same string for names that differ only in case.
func fold(name string) string { return strings.ToLower(strings.ToUpper(name)) }
