package shard

import (
	"math"
	"strconv"
)

// Counters and the arguments of operations are mostly plain numbers, for which the JSON package costs ten times as much as strconv. The
// following functions write and read the same bytes as JSON. They leave all other types and all unusual texts to it.

// encodeScalar returns the JSON of a number or a bool, and nil for any other value.
func encodeScalar[V any](value V) []byte {
	switch v := any(&value).(type) {
	case *int:
		return strconv.AppendInt(nil, int64(*v), 10)
	case *int32:
		return strconv.AppendInt(nil, int64(*v), 10)
	case *int64:
		return strconv.AppendInt(nil, *v, 10)
	case *uint:
		return strconv.AppendUint(nil, uint64(*v), 10)
	case *uint32:
		return strconv.AppendUint(nil, uint64(*v), 10)
	case *uint64:
		return strconv.AppendUint(nil, *v, 10)
	case *bool:
		return strconv.AppendBool(nil, *v)
	case *float64:
		size := math.Abs(*v)
		if needsNoExponent := size == 0 || (size >= 1e-6 && size < 1e21); needsNoExponent {
			return strconv.AppendFloat(nil, *v, 'f', -1, 64)
		}
	}
	return nil
}

// decodeScalar is the reverse of encodeScalar, and reports false for a text that this does not return.
func decodeScalar[V any](text string) (value V, isScalar bool) {
	var err error
	switch v := any(&value).(type) {
	case *int:
		*v, err = strconv.Atoi(text)
	case *int32:
		var wide int64
		wide, err = strconv.ParseInt(text, 10, 32)
		*v = int32(wide)
	case *int64:
		*v, err = strconv.ParseInt(text, 10, 64)
	case *uint:
		var wide uint64
		wide, err = strconv.ParseUint(text, 10, 0)
		*v = uint(wide)
	case *uint32:
		var wide uint64
		wide, err = strconv.ParseUint(text, 10, 32)
		*v = uint32(wide)
	case *uint64:
		*v, err = strconv.ParseUint(text, 10, 64)
	case *bool:
		*v = text == "true"
	case *float64:
		*v, err = strconv.ParseFloat(text, 64)
	default:
		return value, false
	}
	return value, err == nil && string(encodeScalar(value)) == text // strconv also takes "+1", "01" and "NaN"
}
