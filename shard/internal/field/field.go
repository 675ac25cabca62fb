// Package field writes and reads the fields of which a map's binary messages and files consist.
package field

import (
	"encoding/binary"
	"errors"
)

// ErrMalformed is the error for bytes that end inside a field, or that make no sense.
var ErrMalformed = errors.New("malformed message")

// Text is what a field can be read from.
type Text interface{ ~string | ~[]byte }

// AppendID appends a random number, which a varint would make longer.
func AppendID(b []byte, id uint64) []byte { return binary.BigEndian.AppendUint64(b, id) }

// AppendNumbers appends varints.
func AppendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// AppendText appends a length and that many bytes.
func AppendText[T Text](b []byte, text T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// Reader takes fields from the start of Rest. After an error, it returns zero values.
type Reader[T Text] struct {
	Rest T
	Err  error
}

// Bytes reads a message or a record.
type Bytes = Reader[[]byte]

// More reports whether any bytes are left.
func (r *Reader[T]) More() bool { return len(r.Rest) > 0 }

// Fail ends the reading with [ErrMalformed].
func (r *Reader[T]) Fail() { r.Rest, r.Err = r.Rest[:0], ErrMalformed }

// ID reads what [AppendID] has written.
func (r *Reader[T]) ID() (id uint64) {
	if len(r.Rest) < 8 {
		r.Fail()
		return 0
	}
	for i := range 8 {
		id = id<<8 | uint64(r.Rest[i])
	}
	r.Rest = r.Rest[8:]
	return id
}

// Number reads a varint. Package binary cannot read one from a string.
func (r *Reader[T]) Number() (n uint64) {
	for i := range min(len(r.Rest), binary.MaxVarintLen64) {
		b := r.Rest[i]
		n |= uint64(b&0x7f) << (7 * i)
		if b < 0x80 {
			r.Rest = r.Rest[i+1:]
			return n
		}
	}
	r.Fail()
	return 0
}

// Index reads a varint that counts things in memory, and so fits into any int.
func (r *Reader[T]) Index() int {
	n := r.Number()
	if n >= 1<<31 {
		r.Fail()
		return 0
	}
	return int(n)
}

// Text reads what [AppendText] has written. The result shares its memory with the input.
func (r *Reader[T]) Text() T {
	n := r.Number()
	if n > uint64(len(r.Rest)) {
		r.Fail()
		return r.Rest
	}
	text := r.Rest[:n]
	r.Rest = r.Rest[n:]
	return text
}
