package codec

import (
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"reflect"
	"slices"
	"sync"
	"time"
)

// A shape describes how encoding/json treats a type. It does not change once shapeOf has returned it.
type shape struct {
	typ  reflect.Type
	kind reflect.Kind

	key, elem *shape            // as in reflect.Type
	fields    []*field          // of a struct: the fields that are stored
	byName    map[string]*field // the same fields
	rest      *field            // of a struct: the embedded map or raw value that takes all other names, if any
	lost      *loss             // of a struct: a field that would not come back; of a map: such a field of its key

	encodes bool // a method of the type encodes it
	decodes bool // a method of the type decodes it
	hollow  bool // it is a struct that has data, but no field that is stored
	trial   bool // only an attempt shows whether a value can be decoded

	// These also hold if they do for a type that this one contains.
	risky  bool // a value can have a fault other than invalid UTF-8
	hides  bool // a method decodes objects, so that encoding/json does not report their unknown fields
	masks  bool // a method may encode strings, so that encoding/json does not report invalid UTF-8
	hasAny bool // there is an empty interface
}

var shapes sync.Map // from reflect.Type to *shape

// shapeOf returns the shape of a value that is not addressable, such as an argument or the content of an interface.
func shapeOf(t reflect.Type) *shape {
	if s, ok := shapes.Load(t); ok {
		return s.(*shape)
	}
	a := analysis{}
	s := a.shape(t, false)
	for a.spread() {
	}
	shapes.Store(t, s)
	return s
}

// An analysis holds the shapes of all types that one type contains.
type analysis map[usage]*shape

// A type has two shapes, because encoding/json calls a method with a pointer receiver only on an addressable value.
type usage struct {
	typ         reflect.Type
	addressable bool
}

func (a analysis) shape(t reflect.Type, addressable bool) *shape {
	if s := a[usage{t, addressable}]; s != nil {
		return s
	}
	s := &shape{typ: t, kind: t.Kind()}
	a[usage{t, addressable}] = s
	if s.kind != reflect.Pointer && s.kind != reflect.Interface {
		s.inspectMethods(addressable)
	}
	switch s.kind {
	case reflect.Interface:
		s.risky = true
		s.masks = true
		s.hasAny = t.NumMethod() == 0
	case reflect.Pointer, reflect.Slice:
		s.elem = a.shape(t.Elem(), true)
	case reflect.Array:
		s.elem = a.shape(t.Elem(), addressable)
	case reflect.Map:
		s.key = a.shape(t.Key(), false)
		s.elem = a.shape(t.Elem(), false)
		s.trial = s.trial || (!s.decodes && !isSafeKey(t.Key()))
		if !s.encodes && t.Key().Kind() == reflect.Struct {
			s.lost = lossOf(t.Key(), nil, firstMethod(t.Key(), textEncoders), nil)
		}
	case reflect.Struct:
		a.addFields(s, addressable)
	}
	return s
}

func (a analysis) addFields(s *shape, addressable bool) {
	s.byName = map[string]*field{}
	for _, f := range storedFields(s.typ) {
		f.shape = a.shape(f.typ, addressable || f.indirect)
		s.fields = append(s.fields, f)
		s.trial = s.trial || (f.unsettable && !s.decodes)
		if f.name == "" {
			s.rest = f
		} else {
			s.byName[f.name] = f
		}
	}
	s.hollow = len(s.fields) == 0 && hasData(s.typ, map[reflect.Type]bool{})
	s.lost = lossOf(s.typ, s.fields, firstMethod(receiver(s.typ, addressable), encoders), firstMethod(reflect.PointerTo(s.typ), decoders))
	for f := range s.typ.Fields() {
		// A method that is promoted from such a field gets a nil receiver in a new value.
		canBeNil := f.Type.Kind() == reflect.Pointer || f.Type.Kind() == reflect.Interface
		if f.Anonymous && canBeNil && (decodesJSON(f.Type) || implements[encoding.TextUnmarshaler](f.Type)) {
			s.trial = true
		}
	}
}

// receiver returns the type whose methods can encode a value of type t.
func receiver(t reflect.Type, addressable bool) reflect.Type {
	if addressable {
		return reflect.PointerTo(t)
	}
	return t
}

func (s *shape) inspectMethods(addressable bool) {
	pointer, receiver := reflect.PointerTo(s.typ), receiver(s.typ, addressable)
	writesJSON := implements[json.Marshaler](receiver) || implements[jsonv2.MarshalerTo](receiver)
	readsJSON := decodesJSON(pointer)
	s.encodes = writesJSON || encodesText(receiver)
	s.decodes = readsJSON || implements[encoding.TextUnmarshaler](pointer)
	s.trial = s.encodes != s.decodes || writesJSON != readsJSON
	s.masks = writesJSON && !slices.Contains(transparentTypes, s.typ)
	s.hides = readsJSON && !slices.Contains(transparentTypes, s.typ)
}

// transparentTypes are common types whose methods drop no field and repair no string.
var transparentTypes = []reflect.Type{reflect.TypeFor[time.Time](), reflect.TypeFor[json.Number](), rawType}

var rawType = reflect.TypeFor[json.RawMessage]()

// spread passes the properties of each shape on to those that contain it, and reports whether any has changed. Types can
// be recursive, so one pass is not enough.
func (a analysis) spread() (changed bool) {
	for _, s := range a {
		before := [...]bool{s.risky, s.hides, s.masks, s.hasAny}
		inherit := func(part *shape) {
			s.risky = s.risky || (part.risky && !s.encodes)
			s.hides = s.hides || part.hides
			s.masks = s.masks || part.masks
			s.hasAny = s.hasAny || part.hasAny
		}
		if s.elem != nil {
			inherit(s.elem)
		}
		for _, f := range s.fields {
			inherit(f.shape)
		}
		s.trial = s.trial || (s.decodes && s.hasAny) // the method may or may not round numbers
		s.risky = s.risky || s.trial || s.lost != nil || (s.hollow && !s.encodes)
		changed = changed || before != [...]bool{s.risky, s.hides, s.masks, s.hasAny}
	}
	return changed
}

// isSafeKey reports whether every map key of the type can be decoded.
func isSafeKey(t reflect.Type) bool {
	reads := implements[encoding.TextUnmarshaler](reflect.PointerTo(t))
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface:
		return false
	case reflect.String:
		return !reads // encoding/json does not call MarshalText for such a key, but does call UnmarshalText
	default:
		return encodesText(t) == reads
	}
}

func encodesText(t reflect.Type) bool {
	return implements[encoding.TextMarshaler](t) || implements[encoding.TextAppender](t)
}

func decodesJSON(t reflect.Type) bool {
	return implements[json.Unmarshaler](t) || implements[jsonv2.UnmarshalerFrom](t)
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeFor[I]()) }

// statelessTypes have fields, but nothing that a program expects to be stored.
var statelessTypes = []reflect.Type{
	reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex](), reflect.TypeFor[sync.Once](), reflect.TypeFor[sync.WaitGroup](),
}

// hasData reports whether a type holds anything but locks, padding, and fields that are excluded on purpose.
func hasData(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || t.Size() == 0 || slices.Contains(statelessTypes, t) {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer:
		return hasData(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if f.Name != "_" && f.Tag.Get("json") != "-" && hasData(f.Type, seen) {
				return true
			}
		}
		return false
	default:
		return true
	}
}
