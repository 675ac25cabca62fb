package shard

import (
	"errors"
	"fmt"
	"unsafe"

	"github.com/hearsay-gossip/hearsay/internal/base/codec"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/typed"
)

// coder converts between values and what a map stores. Strings and bytes are stored as they are, and other types as JSON, unless the
// program has a codec of its own.
type coder[V any] struct{ own typed.Codec[V] }

// encode returns bytes that must not be changed. With JSON, they include the fields that V lacked in earlier values.
func (c coder[V]) encode(value V, unknown ...codec.Unknown) (encoded []byte, err error) {
	text, isString := any(&value).(*string)
	bytes, isBytes := any(&value).(*[]byte)
	switch {
	case c.own != nil:
		encoded, err = c.own.Encode(value)
	case isString:
		return bytesIn(*text), nil
	case isBytes:
		return *bytes, nil
	default:
		if scalar := encodeScalar(value); scalar != nil {
			return scalar, nil
		}
		encoded, err = codec.JSON[V]{}.EncodeWith(value, unknown...)
	}
	switch {
	case errors.Is(err, codec.ErrNoPlace):
		return nil, fmt.Errorf("%w: %w", typed.ErrDecode, err)
	case err != nil:
		return nil, fmt.Errorf("encode: %w", err)
	}
	return encoded, nil
}

// bytesIn returns the bytes of a text, which must not be changed. A copy would double the cost of a large value.
func bytesIn(text string) []byte { return unsafe.Slice(unsafe.StringData(text), len(text)) }

func (c coder[V]) decode(encoded string) (V, error) {
	value, _, err := c.decodeIf(encoded, false)
	return value, err
}

// decodeAll is for values that will be encoded again.
func (c coder[V]) decodeAll(encoded string) (V, codec.Unknown, error) {
	return c.decodeIf(encoded, true)
}

func (c coder[V]) decodeIf(encoded string, wantsUnknown bool) (value V, unknown codec.Unknown, err error) {
	if scalar, isScalar := decodeScalar[V](encoded); isScalar && c.own == nil {
		return scalar, unknown, nil
	}
	text, isString := any(&value).(*string)
	bytes, isBytes := any(&value).(*[]byte)
	switch {
	case c.own != nil:
		value, err = c.own.Decode([]byte(encoded))
	case isString:
		*text = encoded
	case isBytes:
		*bytes = []byte(encoded)
	case wantsUnknown:
		value, unknown, err = codec.JSON[V]{}.DecodeAll([]byte(encoded))
	default:
		value, err = codec.JSON[V]{}.Decode([]byte(encoded))
	}
	if err != nil {
		return *new(V), unknown, fmt.Errorf("%w: %w", typed.ErrDecode, err)
	}
	return value, unknown, nil
}

// merging returns a function that merges encoded values.
func (c coder[V]) merging(merge func(earlier, later V) V) message.Merge {
	return func(versions []replica.Version) (string, error) {
		var merged V
		unknown := make([]codec.Unknown, len(versions))
		for i, v := range versions {
			value, fields, err := c.decodeAll(v.Value)
			if err != nil {
				return "", err
			}
			if unknown[i] = fields; i > 0 {
				value = merge(merged, value)
			}
			merged = value
		}
		encoded, err := c.encode(merged, unknown...)
		return string(encoded), err
	}
}
