package shard

import (
	"bytes"
	"encoding/json"

	"github.com/hearsay-gossip/hearsay/typed"
)

// codecs returns the codec for values, and the one for values that will be encoded again.
func (o Options[V]) codecs() (values, whole typed.Codec[V]) {
	for _, c := range []any{o.Codec, rawCodec[string]{}, rawCodec[[]byte]{}} {
		if c, fits := c.(typed.Codec[V]); fits {
			return c, c
		}
	}
	return jsonCodec[V]{}, wholeJSONCodec[V]{}
}

// rawCodec passes bytes as they are.
type rawCodec[T string | []byte] struct{}

func (rawCodec[T]) Encode(value T) ([]byte, error) { return []byte(value), nil }
func (rawCodec[T]) Decode(b []byte) (T, error)     { return T(b), nil }

type jsonCodec[V any] struct{}

func (jsonCodec[V]) Encode(value V) ([]byte, error) { return json.Marshal(value) }

func (jsonCodec[V]) Decode(text []byte) (value V, err error) {
	err = json.Unmarshal(text, &value)
	return value, err
}

// wholeJSONCodec refuses a value that has fields which V lacks, because encoding it again would erase them.
type wholeJSONCodec[V any] struct{ jsonCodec[V] }

func (c wholeJSONCodec[V]) Decode(text []byte) (value V, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err = decoder.Decode(&value); err == nil {
		return value, nil
	}
	// A field that MarshalJSON computes is unknown too, but comes back.
	value, errLenient := c.jsonCodec.Decode(text)
	if again, errAgain := c.Encode(value); errLenient == nil && errAgain == nil && bytes.Equal(again, text) {
		return value, nil
	}
	return value, err
}
