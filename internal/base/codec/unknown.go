package codec

import (
	"fmt"
	"reflect"
)

// opaque is the shape of a part of a value that a method writes, and that corresponds to no field.
var opaque = &shape{kind: reflect.Struct}

// attach finds the unknown fields of a stored value, and attaches them to n, which is that value after decoding and
// encoding. A field is known if the type declares it, or if n has it because a method computes it. Below an UnmarshalJSON,
// the remaining fields are doubtful, because the method may read names that it never writes.
func (n *node) attach(stored *node, s *shape, doubtful bool) {
	n.stored = stored.hash
	for s.kind == reflect.Pointer && s.elem != s {
		s = s.elem
	}
	doubtful = doubtful || s.decodes
	keepsEverything := s.typ == rawType || (s.kind == reflect.Interface && !doubtful)
	switch {
	case n.kind != stored.kind || keepsEverything:
	case n.kind == '[':
		n.attachElements(stored, s, doubtful)
	case n.kind == '{' && s.kind == reflect.Map:
		for _, m := range stored.members.list {
			n.attachMember(m, m.name, s.elem, doubtful)
		}
	case n.kind == '{':
		n.attachFields(stored, s, doubtful)
	}
}

func (n *node) attachElements(stored *node, s *shape, doubtful bool) {
	elem := opaque
	if s.kind == reflect.Slice || s.kind == reflect.Array {
		elem = s.elem
	}
	// A method may have sorted or filtered the list.
	var origins []int
	if doubtful || s.encodes {
		origins = findOrigins(stored.elements, n.elements)
	}
	for i, element := range n.elements {
		origin := i
		if origins != nil {
			origin = origins[i]
		}
		if 0 <= origin && origin < len(stored.elements) {
			element.attach(stored.elements[origin], elem, doubtful)
			n.inherit(element)
		}
	}
}

func (n *node) attachFields(stored *node, s *shape, doubtful bool) {
	var written map[string]string // the names that a method writes, by their folded form
	if s == opaque || s.encodes || doubtful {
		written = map[string]string{}
		for _, m := range n.members.list {
			written[fold(m.name)] = m.name
		}
	}
	for _, m := range stored.members.list {
		f := s.lookup(m.name)
		switch {
		case f != nil && f.name != m.name && isDistinct(m, stored.members.find(f.name)):
			// The writer has two fields whose names differ only in case, and this type reads both into one.
			m.stranded = true
			n.addUnknown(m)
		case f != nil:
			n.attachField(m, f, doubtful)
		case s.rest != nil && s.rest.shape.kind == reflect.Map:
			n.attachMember(m, m.name, s.rest.shape.elem, doubtful)
		case s.rest != nil:
		case n.members.find(m.name) != nil:
			n.attachMember(m, m.name, opaque, doubtful)
		case written != nil && written[fold(m.name)] != "":
			n.attachMember(m, written[fold(m.name)], opaque, doubtful)
		default:
			m.doubtful = doubtful
			n.addUnknown(m)
		}
	}
}

func isDistinct(m member, other *member) bool {
	return other != nil && other.value.hash != m.value.hash
}

func (n *node) attachField(m member, f *field, doubtful bool) {
	known := n.members.find(f.name)
	if f.omitZero && !f.indirect && f.shape.kind == reflect.Struct && m.value.kind == '{' {
		if known == nil {
			known = n.members.add(member{name: f.name, quoted: m.quoted, value: &node{kind: '{'}})
		}
		known.omittable = true
	}
	n.attachMember(m, f.name, f.shape, doubtful)
}

// attachMember descends into a stored member, which has the given name in n.
func (n *node) attachMember(m member, name string, s *shape, doubtful bool) {
	if known := n.members.find(name); known != nil {
		known.value.attach(m.value, s, doubtful)
		n.inherit(known.value)
		return
	}
	// The member is not written back under this name, as with a map key that is not in its canonical form.
	if doubtful {
		return
	}
	probe := outline(m.value)
	probe.attach(m.value, s, doubtful)
	if probe.precious {
		m.stranded = true
		n.addUnknown(m)
	}
}

// outline returns an object without members, or a list of outlines.
func outline(stored *node) *node {
	n := &node{kind: stored.kind}
	for _, element := range stored.elements {
		n.elements = append(n.elements, outline(element))
	}
	return n
}

func (n *node) addUnknown(m member) {
	n.unknown.add(m)
	n.carries = true
	n.precious = n.precious || !m.value.isEmpty()
}

func (n *node) inherit(part *node) {
	n.carries = n.carries || part.carries
	n.precious = n.precious || part.precious
}

// firstPrecious returns the path of an unknown field that is not empty, innermost step first.
func (n *node) firstPrecious() []string {
	for _, m := range n.unknown.list {
		if !m.value.isEmpty() {
			return []string{"." + m.name}
		}
	}
	for _, m := range n.members.list {
		if m.value.precious {
			return append(m.value.firstPrecious(), "."+m.name)
		}
	}
	for i, element := range n.elements {
		if element.precious {
			return append(element.firstPrecious(), fmt.Sprintf("[%d]", i))
		}
	}
	return nil
}
