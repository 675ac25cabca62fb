package codec

import (
	"reflect"
	"slices"
	"strings"
)

// A field is a field of a struct that encoding/json stores. It may be promoted from an embedded struct.
type field struct {
	name   string // in JSON; empty for the field that takes all other names
	goName string
	index  []int // for reflect.Value.FieldByIndex
	typ    reflect.Type
	shape  *shape

	tagged     bool // the tag gives the name
	indirect   bool // it is promoted through a pointer
	unsettable bool // that pointer is not exported, so a decoder cannot allocate it

	omitEmpty, omitZero, quoted, exactCase bool // the options of the tag
}

// storedFields applies the rules of encoding/json, which does not export their result. Shallow fields come first.
func storedFields(t reflect.Type) []*field {
	all := visibleFields(t)
	return slices.DeleteFunc(slices.Clone(all), func(f *field) bool { return slices.ContainsFunc(all, f.isHiddenBy) })
}

// visibleFields returns the fields that would be stored if no two had the same name.
func visibleFields(t reflect.Type) []*field {
	var all []*field
	visits := map[reflect.Type]int{}
	for queue := []*field{{typ: t}}; len(queue) > 0; queue = queue[1:] {
		parent := queue[0]
		visits[parent.typ]++
		for sf := range parent.typ.Fields() {
			f, embedded := newField(parent, sf)
			switch {
			case f == nil:
			case !embedded:
				all = append(all, f)
			case visits[parent.typ] == 1: // a struct can embed a pointer to itself
				queue = append(queue, f)
			}
		}
	}
	return all
}

// newField returns nil for a field that is ignored. For an embedded struct, the type of the result is that struct.
func newField(parent *field, sf reflect.StructField) (f *field, embedded bool) {
	target := sf.Type
	if target.Kind() == reflect.Pointer && target.Name() == "" {
		target = target.Elem()
	}
	isStruct := target.Kind() == reflect.Struct
	visible := sf.IsExported() || (sf.Anonymous && isStruct)
	tag := sf.Tag.Get("json")
	if tag == "-" || !visible {
		return nil, false
	}
	parts := strings.Split(tag, ",")
	name, options := parts[0], parts[1:]
	if i := strings.IndexAny(name, "\\'\"`"); i >= 0 {
		name = name[:i]
	}
	f = &field{
		name:       sf.Name,
		goName:     sf.Name,
		index:      slices.Concat(parent.index, sf.Index),
		typ:        sf.Type,
		tagged:     name != "",
		indirect:   parent.indirect,
		unsettable: parent.unsettable || (!sf.IsExported() && target != sf.Type),
		omitEmpty:  slices.Contains(options, "omitempty"),
		omitZero:   slices.Contains(options, "omitzero"),
		quoted:     slices.Contains(options, "string"),
		exactCase:  slices.Contains(options, "case:strict"),
	}
	wantsEmbedding := slices.Contains(options, "embed")
	takesNames := target == rawType || (target.Kind() == reflect.Map && target.Key().Kind() == reflect.String)
	switch {
	case f.tagged:
		f.name = name
	case isStruct && (sf.Anonymous || wantsEmbedding):
		f.indirect = f.indirect || target != sf.Type
		f.typ = target
		return f, true
	case wantsEmbedding && takesNames:
		f.name = ""
	}
	return f, false
}

func (f *field) isHiddenBy(other *field) bool {
	if other == f || other.name != f.name {
		return false
	}
	if len(other.index) != len(f.index) {
		return len(other.index) < len(f.index)
	}
	return other.tagged || !f.tagged
}

// lookup returns the field of a struct into which a name is decoded, or nil.
func (s *shape) lookup(name string) *field {
	if f := s.byName[name]; f != nil {
		return f
	}
	for _, f := range s.fields {
		if f != s.rest && !f.exactCase && strings.EqualFold(f.name, name) {
			return f
		}
	}
	return nil
}

// omits reports whether the options of the field leave this value out.
func (f *field) omits(v reflect.Value) bool {
	return (f.omitEmpty && isEmptyValue(v)) || (f.omitZero && isZeroValue(v))
}

func isEmptyValue(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	case reflect.Struct:
		return false
	default:
		return v.IsZero()
	}
}

type zeroer interface{ IsZero() bool }

func isZeroValue(v reflect.Value) bool {
	switch {
	case !v.CanInterface():
		return v.IsZero()
	case implements[zeroer](v.Type()):
		return isNil(v) || v.Interface().(zeroer).IsZero()
	case implements[zeroer](reflect.PointerTo(v.Type())):
		pointer := reflect.New(v.Type())
		pointer.Elem().Set(v)
		return pointer.Interface().(zeroer).IsZero()
	default:
		return v.IsZero()
	}
}

// isNil reports whether v is a nil pointer, a nil interface, or an interface that holds a nil pointer.
func isNil(v reflect.Value) bool {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	return !v.IsValid() || (v.Kind() == reflect.Pointer && v.IsNil())
}
