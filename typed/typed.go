// Package typed stores Go values in the KV store and in metadata, and passes them in calls between members. It encodes
// them as JSON, unless you provide a [Codec].
//
//	rules := typed.NewFacts[Rule](node.Facts("rules"))
//	_, err := rules.Put(ctx, "search", Rule{PerMinute: 100})
//	rule, found, err := rules.Get("search")
//
// [NewFacts] wraps the KV store below a prefix, and [NewMeta] wraps one key of every member's metadata. Both work on
// real and simulated nodes. A [Method] is a call that one real node makes of another.
//
// # Values that cannot be decoded
//
// An operator or another version of your program can write arbitrary bytes under any key. A value that cannot be
// decoded is never skipped, and never returned as if it were the zero value. Instead, reading that key returns an
// error that wraps [ErrDecode]. Other keys are unaffected, and the bytes stay in the cluster, so your program can
// decide what to do. Most programs log the error and keep the last good value.
//
// JSON is decoded by encoding/json, which ignores unknown fields and leaves missing fields at zero. You can
// therefore add fields to a type during a rolling upgrade. The value null can be decoded only into a type that can
// be nil.
//
// # Values that cannot be encoded
//
// With the default codec, a write or a call fails if JSON would damage the value. The error names the field. These
// values are refused, at any depth:
//
//   - A string or a map key that is not valid UTF-8. Use a []byte for binary data.
//   - A number in an interface value that a float64 cannot hold, such as a large int64 in a map[string]any.
//   - A field that cannot be decoded, such as a non-nil error, or a number type that has MarshalText but no UnmarshalText.
//   - A struct that has fields but would be stored without any, because none is exported. Locks and fields with the tag
//     `json:"-"` do not count as fields.
//   - A struct with an exported field that would be lost, unless the field has the tag `json:"-"` or an outer field
//     shadows it. For example, a struct that embeds [time.Time] inherits its MarshalJSON, which stores only the time.
//     And if two embedded structs both have a field ID, neither is stored.
//   - A protobuf message with hidden fields, as protoc-gen-go generates for edition 2024. Use a [Codec] that calls proto.Marshal.
//
// All other values are encoded as by encoding/json, which leaves out unexported fields. If a type declares a method such as
// MarshalJSON itself, that method decides which of its fields are stored.
package typed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/hearsay-gossip/hearsay/internal/base/codec"
)

// ErrDecode is wrapped by the error for a value that is not one of the type.
var ErrDecode = errors.New("value does not decode")

// Codec converts values to bytes and back. All members must use the same one for a key or a method.
type Codec[T any] interface {
	Encode(T) ([]byte, error)
	Decode([]byte) (T, error)
}

// jsonCodec is the default [Codec]. Unlike that of package shard, it refuses null for a type that cannot be nil, because
// anybody can write to the KV store.
type jsonCodec[T any] struct{ codec.JSON[T] }

func (c jsonCodec[T]) Decode(text []byte) (value T, err error) {
	if string(bytes.TrimSpace(text)) == "null" { // encoding/json would leave any type zero
		if own, err := json.Marshal(value); err != nil || string(own) != "null" {
			return value, fmt.Errorf("null is no %v", reflect.TypeFor[T]())
		}
	}
	return c.JSON.Decode(text)
}

func encode[T any](c Codec[T], key string, value T) ([]byte, error) {
	text, err := c.Encode(value)
	if err != nil {
		return nil, fmt.Errorf("encode %q: %w", key, err)
	}
	return text, nil
}

// decode returns the zero value with an error, and not what the codec had decoded so far.
func decode[T any](c Codec[T], key string, text []byte) (T, error) {
	value, err := c.Decode(text)
	if err != nil {
		return *new(T), fmt.Errorf("%q: %w: %w", key, ErrDecode, err)
	}
	return value, nil
}
