package codec

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"unicode/utf8"
)

var replacementCharacter = []byte(string(utf8.RuneError))

// hasRepairedString reports whether the text that a MarshalJSON has written for v contains a string of v with its invalid
// bytes replaced. That happens when the method calls encoding/json, as most do.
func hasRepairedString(v reflect.Value, text []byte) bool {
	if !bytes.Contains(text, replacementCharacter) {
		return false
	}
	search := repairSearch{text, map[visit]bool{}}
	return search.value(v)
}

type repairSearch struct {
	text []byte
	seen map[visit]bool // the value can have cycles that its method does not follow
}

type visit struct {
	address uintptr
	length  int
	typ     reflect.Type
}

func (r repairSearch) value(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.String:
		return r.isRepaired(v.String())
	case reflect.Interface:
		return r.value(v.Elem())
	case reflect.Pointer:
		return r.isNew(v, 0) && r.value(v.Elem())
	case reflect.Slice, reflect.Map:
		return r.isNew(v, v.Len()) && r.entries(v)
	case reflect.Array:
		return r.entries(v)
	case reflect.Struct:
		return r.fields(v)
	default:
		return false
	}
}

func (r repairSearch) isRepaired(s string) bool {
	if utf8.ValidString(s) {
		return false
	}
	repaired, _ := json.Marshal(s) // a string always encodes
	return bytes.Contains(r.text, repaired)
}

func (r repairSearch) isNew(v reflect.Value, length int) bool {
	here := visit{v.Pointer(), length, v.Type()}
	isNew := !r.seen[here]
	r.seen[here] = true
	return isNew
}

func (r repairSearch) entries(v reflect.Value) bool {
	for key, element := range v.Seq2() {
		if r.value(key) || r.value(element) {
			return true
		}
	}
	return false
}

// fields searches only what any caller may read: the exported fields of a struct that has no lock.
func (r repairSearch) fields(v reflect.Value) bool {
	for f := range v.Type().Fields() {
		isPointerToLock := f.Type.Kind() == reflect.Pointer && slices.Contains(statelessTypes, f.Type.Elem())
		if isPointerToLock || slices.Contains(statelessTypes, f.Type) {
			return false
		}
	}
	for _, f := range shapeOf(v.Type()).fields {
		content, err := v.FieldByIndexErr(f.index)
		if err == nil && r.value(content) {
			return true
		}
	}
	return false
}
