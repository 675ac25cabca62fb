package codec

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Every exported field of a struct must be stored, be tagged "-", or be shadowed by an outer field. encoding/json breaks that
// rule silently, mostly where structs are embedded. This file compares the fields that a struct has with those that are stored.

// A loss is a field that would not come back.
type loss struct {
	field   string // as a selector, such as "Base.ID"
	problem string // with its cure
}

func (l *loss) fault() *fault { return faultf("%s", l.problem).in("." + l.field) }

// lossOf returns a field that a struct would lose, or nil. stored are the fields that encoding/json stores unless a
// method does the work. encoder and decoder are those methods, and may be nil.
func lossOf(t reflect.Type, stored []*field, encoder, decoder *method) *loss {
	m := cmp.Or(encoder, decoder)
	if m != nil {
		source := m.source(t)
		if len(source) > 0 {
			return (&audit{root: t, method: m, source: source}).visit(&field{typ: t}, nil)
		}
	}
	if encoder != nil { // the type has declared it, and so decides what is stored
		return nil
	}
	return (&audit{root: t, stored: stored}).visit(&field{typ: t}, nil)
}

// An audit visits the fields of a struct, and of the structs that it embeds.
type audit struct {
	root   reflect.Type
	stored []*field
	// If the root has inherited the method that encodes or decodes it, only the embedded field with the index source is kept.
	method *method
	source []int
}

// visit returns the first loss within the root or an embedded struct. outer has the structs around that one.
func (a *audit) visit(parent *field, outer []reflect.Type) *loss {
	if slices.Contains(outer, parent.typ) { // a struct can embed a pointer to itself, and then shadows all its fields
		return nil
	}
	outer = append(outer, parent.typ)
	for sf := range parent.typ.Fields() {
		index := slices.Concat(parent.index, sf.Index)
		f, isEmbedded := newField(parent, sf)
		var l *loss
		switch {
		case slices.Equal(index, a.source):
		case isPrefix(index, a.source):
			l = a.visit(&field{typ: withoutPointer(sf.Type), index: index}, outer)
		case isHiddenByProtobuf(sf):
			l = a.lossAt(index, "%v is a protobuf message with hidden fields, which JSON cannot store; use a Codec that calls proto.Marshal", parent.typ)
		case f == nil, !hasData(sf.Type, map[reflect.Type]bool{}):
		case isEmbedded:
			l = a.visit(f, outer)
			if l == nil && sf.IsExported() && len(visibleFields(f.typ)) == 0 {
				l = a.unstored(f, "an embedded %v has no exported field; %s", f.typ, cureForOpaque(f.typ))
			}
		case !a.keeps(f):
			l = a.unstored(f, "another field has the JSON name %q too; give them different names with tags", f.name)
		}
		if l != nil {
			return l
		}
	}
	return nil
}

// cureForOpaque says how to store an embedded struct without exported fields. A name helps only if a method encodes the struct.
func cureForOpaque(t reflect.Type) string {
	if firstMethod(reflect.PointerTo(t), encoders) != nil {
		return "give the field a name"
	}
	return "keep its data in exported fields"
}

// keeps reports whether a field is stored, or an outer one shadows it.
func (a *audit) keeps(f *field) bool {
	return slices.ContainsFunc(a.stored, func(s *field) bool {
		shadows := s.name == f.name && len(s.index) < len(f.index)
		return shadows || slices.Equal(s.index, f.index)
	})
}

// unstored returns the loss of a field. The arguments give the reason and its cure, unless an inherited method is the reason.
func (a *audit) unstored(f *field, format string, args ...any) *loss {
	reason := fmt.Sprintf(format, args...)
	if a.method != nil {
		reason = fmt.Sprintf("%v inherits %s from its embedded field %s; give that field a name, or declare %[2]s and its counterpart on the type itself",
			a.root, a.method.name, a.selector(a.source))
	}
	return a.lossAt(f.index, "it would be lost, because %s, or exclude the lost field with the tag `json:\"-\"`", reason)
}

func (a *audit) lossAt(index []int, format string, args ...any) *loss {
	return &loss{field: a.selector(index), problem: fmt.Sprintf(format, args...)}
}

func (a *audit) selector(index []int) string {
	names := make([]string, len(index))
	for i := range index {
		names[i] = strings.TrimPrefix(a.root.FieldByIndex(index[:i+1]).Name, hiddenPrefix)
	}
	return strings.Join(names, ".")
}

// isHiddenByProtobuf reports whether a field holds data of a message that protoc-gen-go has generated with the Opaque API,
// which is the default from edition 2024 on.
func isHiddenByProtobuf(sf reflect.StructField) bool {
	isData := sf.Tag.Get("protobuf") != "" || sf.Tag.Get("protobuf_oneof") != ""
	return isData && !sf.IsExported()
}

// hiddenPrefix precedes the name of such a field.
const hiddenPrefix = "xxx_hidden_"

func isPrefix(prefix, index []int) bool {
	return len(prefix) <= len(index) && slices.Equal(prefix, index[:len(prefix)])
}

func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
