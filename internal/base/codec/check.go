package codec

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A fault is the reason why a value would come back damaged.
type fault struct {
	path    []string // the way to the field, innermost step first
	problem string   // with its cure
}

func faultf(format string, args ...any) *fault { return &fault{problem: fmt.Sprintf(format, args...)} }

func (f *fault) in(step string) *fault {
	f.path = append(f.path, step)
	return f
}

func (f *fault) Error() string {
	if len(f.path) == 0 {
		return f.problem
	}
	return "field " + joinPath(f.path) + ": " + f.problem
}

// joinPath takes steps such as "[2]" and ".Items", innermost first.
func joinPath(steps []string) string {
	steps = slices.Clone(steps)
	slices.Reverse(steps)
	return strings.TrimPrefix(strings.Join(steps, ""), ".")
}

func notUTF8(what string) *fault {
	return faultf("the %s is not valid UTF-8; use a []byte or base64 for binary data, or repair text with strings.ToValidUTF8", what)
}

func rounded(number string) *fault {
	return faultf("the number %.40s would be rounded, because a number in an interface is decoded as a float64; use a concrete type or a string", number)
}

// A destination is what a part of a value will be decoded into.
type destination int

const (
	intoOwnType destination = iota
	intoAny                 // maps, slices and float64s
	intoTried               // a value that has been decoded on trial already
)

// A checker looks for faults in a value that encoding/json has accepted, and which therefore has no cycle.
type checker struct {
	into        destination
	findStrings bool // there is a sign of invalid UTF-8, so every string must be visited
}

// check takes the value that an argument of the given shape has after its conversion to any.
func (c checker) check(v reflect.Value, s *shape) *fault {
	if s.kind == reflect.Interface {
		return c.content(v, s)
	}
	return c.value(v, s)
}

// skips reports whether no value of the shape can have a fault.
func (c checker) skips(s *shape) bool {
	if s.risky || c.findStrings {
		return false
	}
	return c.into != intoAny || (s.kind == reflect.Uint8 && !s.encodes)
}

func (c checker) value(v reflect.Value, s *shape) *fault {
	if c.skips(s) {
		return nil
	}
	if s.lost != nil && s.kind == reflect.Struct {
		return s.lost.fault()
	}
	if s.hollow && !s.encodes {
		return hollow(s.typ)
	}
	if s.trial && c.into == intoOwnType && v.CanInterface() {
		if f := tryDecoding(v, s); f != nil {
			return f
		}
		c.into = intoTried
	}
	if s.encodes {
		return c.output(v, s)
	}
	switch s.kind {
	case reflect.String:
		if c.findStrings && !utf8.ValidString(v.String()) {
			return notUTF8("string")
		}
	case reflect.Int, reflect.Int64:
		if n := v.Int(); c.into == intoAny && !fitsFloat(magnitude(n)) {
			return rounded(strconv.FormatInt(n, 10))
		}
	case reflect.Uint, reflect.Uint64, reflect.Uintptr:
		if n := v.Uint(); c.into == intoAny && !fitsFloat(n) {
			return rounded(strconv.FormatUint(n, 10))
		}
	case reflect.Pointer:
		if !v.IsNil() {
			return c.value(v.Elem(), s.elem)
		}
	case reflect.Interface:
		return c.content(v.Elem(), s)
	case reflect.Slice, reflect.Array:
		return c.elements(v, s)
	case reflect.Map:
		return c.entries(v, s)
	case reflect.Struct:
		return c.fields(v, s)
	}
	return nil
}

func hollow(t reflect.Type) *fault {
	if pointer := reflect.PointerTo(t); implements[json.Marshaler](pointer) || encodesText(pointer) {
		return faultf("%v would be stored without its fields, because only a pointer to it has a method that encodes it; use %v", t, pointer)
	}
	return faultf("%v would be stored without its fields; export them, give the type MarshalJSON and UnmarshalJSON, or exclude it with the tag `json:\"-\"`", t)
}

// content checks the value inside an interface of shape s.
func (c checker) content(v reflect.Value, s *shape) *fault {
	if isNil(v) {
		return nil
	}
	if c.into == intoOwnType {
		if !s.hasAny {
			return undecodableContent(v, s)
		}
		c.into = intoAny
	}
	if !c.findStrings && isPlainlySafe(v.Interface()) {
		return nil
	}
	return c.value(v, shapeOf(v.Type()))
}

func undecodableContent(v reflect.Value, s *shape) *fault {
	if text, _ := json.Marshal(v.Interface()); string(text) == "null" { // such as a nil slice
		return nil
	}
	return faultf("a %v cannot be decoded into the interface type %v; use a concrete type, or give the enclosing type an UnmarshalJSON", v.Type(), s.typ)
}

// isPlainlySafe spares the most common contents of an interface the cost of reflection. It looks only one level deep, so
// that a false result wastes little.
func isPlainlySafe(content any) bool {
	m, isMap := content.(map[string]any)
	if !isMap {
		return isSafeScalar(content)
	}
	for _, v := range m {
		if !isSafeScalar(v) {
			return false
		}
	}
	return true
}

func isSafeScalar(v any) bool {
	switch v := v.(type) {
	case nil, bool, string, float64:
		return true
	case int:
		return fitsFloat(magnitude(int64(v)))
	case int64:
		return fitsFloat(magnitude(v))
	default:
		return false
	}
}

func (c checker) elements(v reflect.Value, s *shape) *fault {
	if c.skips(s.elem) {
		return nil
	}
	for i := range v.Len() {
		if f := c.value(v.Index(i), s.elem); f != nil {
			return f.in(fmt.Sprintf("[%d]", i))
		}
	}
	return nil
}

func (c checker) entries(v reflect.Value, s *shape) *fault {
	if s.typ == anyMapType && !c.findStrings && isPlainlySafe(v.Interface()) {
		return nil
	}
	for entry := v.MapRange(); entry.Next(); {
		var f *fault
		switch {
		case s.lost != nil:
			f = s.lost.fault()
		case c.findStrings && !isUTF8Key(entry.Key(), s.key):
			f = notUTF8("map key")
		default:
			f = c.value(entry.Value(), s.elem)
		}
		if f != nil {
			return f.in(fmt.Sprintf("[%.40q]", fmt.Sprint(entry.Key())))
		}
	}
	return nil
}

var anyMapType = reflect.TypeFor[map[string]any]()

func isUTF8Key(key reflect.Value, s *shape) bool {
	if s.kind == reflect.String {
		return utf8.ValidString(key.String())
	}
	_, err := jsonv2.Marshal(key.Interface(), onlyUTF8)
	return err == nil
}

func (c checker) fields(v reflect.Value, s *shape) *fault {
	for _, field := range s.fields {
		if c.skips(field.shape) {
			continue
		}
		content, err := v.FieldByIndexErr(field.index)
		inNilStruct := err != nil
		if inNilStruct || field.omits(content) || (field.quoted && isNumber(field.shape)) {
			continue
		}
		if f := c.value(content, field.shape); f != nil {
			return f.in("." + field.goName)
		}
	}
	return nil
}

// isNumber reports whether the shape is an integer or a [json.Number], which the option "string" turns into a string.
func isNumber(s *shape) bool {
	if s.kind == reflect.Pointer {
		s = s.elem
	}
	hasMethod := s.encodes || s.decodes
	isInteger := reflect.Int <= s.kind && s.kind <= reflect.Uintptr
	return (isInteger && !hasMethod) || s.typ == reflect.TypeFor[json.Number]()
}

// output checks what the method of a type writes.
func (c checker) output(v reflect.Value, s *shape) *fault {
	matters := c.into == intoAny || c.findStrings
	if !matters || !v.CanInterface() {
		return nil
	}
	text, err := jsonv2.Marshal(argument(v), onlyUTF8)
	if err != nil {
		// Raw JSON with half of an escaped surrogate pair is refused by the encoder, but comes back unchanged.
		if s.typ != rawType || !utf8.Valid(v.Bytes()) {
			return notUTF8("text of " + s.typ.String())
		}
		text = v.Bytes()
	}
	if c.findStrings && hasRepairedString(v, text) {
		return notUTF8("text of " + s.typ.String())
	}
	if c.into == intoAny {
		for number := range inexactNumbers(text) {
			return rounded(number)
		}
	}
	return nil
}

// argument returns what to pass to the encoder, so that it treats v as it does within the whole value.
func argument(v reflect.Value) any {
	if v.CanAddr() {
		return v.Addr().Interface()
	}
	return v.Interface()
}

// tryDecoding encodes a value and decodes it again.
func tryDecoding(v reflect.Value, s *shape) (f *fault) {
	const format = "%v cannot be decoded (%v); give it matching methods to encode and decode it, or use another type"
	defer func() {
		if r := recover(); r != nil {
			f = faultf(format, s.typ, r)
		}
	}()
	if s.hollow && !s.decodes {
		return faultf(format, s.typ, "it has no exported field")
	}
	decoded := reflect.New(s.typ)
	text, err := json.Marshal(argument(v))
	if err == nil {
		err = json.Unmarshal(text, decoded.Interface())
	}
	if err != nil {
		return faultf(format, s.typ, err)
	}
	if !s.hasAny {
		return nil
	}
	var survivors map[string]bool
	for number := range inexactNumbers(text) {
		if survivors == nil {
			survivors = map[string]bool{}
			again, _ := json.Marshal(decoded.Interface()) // if it fails, no number has survived
			for n := range inexactNumbers(again) {
				survivors[n] = true
			}
		}
		if !survivors[number] {
			return rounded(number)
		}
	}
	return nil
}
