// Package codec is the default codec of the packages typed and shard.
//
// It writes and reads the same bytes as encoding/json, but refuses to write a value that would come back damaged
// (check.go, lost.go). It can also carry the fields of another release of a program through a change of the value:
// unknown.go finds them, carry.go puts them into the new value, and match.go decides which elements of two lists are the same.
package codec

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// ErrNoPlace is wrapped by the error of [JSON.EncodeWith] if an unknown field that is not empty would be lost.
var ErrNoPlace = errors.New("unknown field has no place in the new value")

// These options differ from those of encoding/json only in what they refuse.
var (
	onlyUTF8        = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false))
	onlyKnownFields = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true))
)

// JSON encodes values of type T. It may be used concurrently.
type JSON[T any] struct{}

// Encode returns what [json.Marshal] does. In addition to the errors of that function, it fails for a string that is
// not UTF-8, a number that would be rounded, a field that cannot be decoded, an exported field that would be lost, a
// protobuf message with hidden fields, and a struct that has fields but would be stored without any.
func (JSON[T]) Encode(value T) ([]byte, error) {
	boxed := any(value)
	text, err := jsonv2.Marshal(boxed, onlyUTF8)
	c := checker{findStrings: err != nil}
	if err != nil {
		text, err = json.Marshal(boxed)
		if err != nil {
			return nil, explainUnsupported(boxed, err)
		}
	}
	s := shapeOf(reflect.TypeFor[T]())
	if s.masks && bytes.Contains(text, replacementCharacter) {
		c.findStrings = true
	}
	if !s.risky && !c.findStrings {
		return text, nil
	}
	if f := c.check(reflect.ValueOf(boxed), s); f != nil {
		return nil, f
	}
	return text, nil
}

// explainUnsupported adds the field and a cure to the error of encoding/json for a type such as a function or a channel.
func explainUnsupported(value any, err error) error {
	unsupported, ok := errors.AsType[*json.UnsupportedTypeError](err)
	if !ok {
		return err
	}
	_, detailed := jsonv2.Marshal(value, json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))
	at, ok := errors.AsType[*jsonv2.SemanticError](detailed)
	if !ok || at.GoType != unsupported.Type || at.JSONPointer == "" {
		return err
	}
	path := strings.Join(slices.Collect(at.JSONPointer.Tokens()), ".")
	return fmt.Errorf("field %.200s: %w; use another type, or exclude the field with the tag `json:\"-\"`", path, err)
}

// Decode does what [json.Unmarshal] does. In particular, it decodes null as the zero value of any type.
func (JSON[T]) Decode(text []byte) (value T, err error) {
	err = json.Unmarshal(text, &value)
	return value, err
}

// Unknown holds the fields of a stored value that the type lacks. The zero value has none. An Unknown does not depend
// on the decoded value, and can be used any number of times.
type Unknown struct {
	text  []byte // the stored value
	known *node  // the decoded value with the unknown fields attached; nil if there are none
}

// DecodeAll is like Decode, but also returns the fields that T lacks. The Unknown refers to text, which the caller must
// not change afterwards.
func (c JSON[T]) DecodeAll(text []byte) (T, Unknown, error) {
	var value T
	s := shapeOf(reflect.TypeFor[T]())
	allKnown := jsonv2.Unmarshal(text, &value, onlyKnownFields) == nil
	if allKnown && !s.hides {
		return value, Unknown{text: text}, nil
	}
	if !allKnown {
		var err error
		value, err = c.Decode(text)
		if err != nil {
			return value, Unknown{}, err
		}
	}
	known, err := json.Marshal(value)
	if err != nil {
		return value, Unknown{}, err
	}
	if bytes.Equal(known, text) {
		return value, Unknown{text: text}, nil
	}
	tree := parse(known)
	tree.attach(parse(text), s, false)
	if !tree.carries {
		return value, Unknown{text: text}, nil
	}
	return value, Unknown{text, tree}, nil
}

// EncodeWith is like Encode, but adds the unknown fields of the values from which value was made. Pass those of all such
// values, earliest first. The later field wins, except that an empty field never replaces one that is not empty.
//
// An unknown field stays with its struct. If a pointer has become nil, or an entry of a map or an element of a list has been
// removed, the unknown fields in it are removed too. If it is not clear what has become of an element of a list, and the element
// has an unknown field that is not empty, the error wraps [ErrNoPlace].
func (c JSON[T]) EncodeWith(value T, unknown ...Unknown) ([]byte, error) {
	text, err := c.Encode(value)
	anyFields := false
	for _, u := range unknown {
		anyFields = anyFields || u.known != nil
	}
	if err != nil || !anyFields {
		return text, err
	}
	var sources []*node
	for _, u := range unknown {
		if u.known != nil {
			sources = append(sources, u.known)
		} else if known := c.recode(u.text); known != nil {
			sources = append(sources, parse(known)) // it shows where the elements of a merged list come from
		}
	}
	return carry(sources, text, c.recode)
}

// recode decodes a text and encodes it again. It returns nil if either fails.
func (c JSON[T]) recode(text []byte) []byte {
	value, err := c.Decode(text)
	if err != nil {
		return nil
	}
	text, err = json.Marshal(value)
	if err != nil {
		return nil
	}
	return text
}
