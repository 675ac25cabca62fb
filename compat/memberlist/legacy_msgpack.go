package memberlist

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
)

// legacyFields builds a MessagePack map of up to 15 entries. It uses the format of before 2013, which has
// one type for strings and bytes: old nodes know no other.
type legacyFields struct {
	b    []byte
	head int // index of the byte that counts the entries
}

func legacyNewFields(b []byte) *legacyFields { return &legacyFields{b: append(b, 0x80), head: len(b)} }

func (f *legacyFields) key(key string) {
	f.b[f.head]++
	f.b = append(append(f.b, 0xa0|byte(len(key))), key...)
}

func (f *legacyFields) number(key string, n uint32) *legacyFields {
	f.key(key)
	switch {
	case n < 0x80:
		f.b = append(f.b, byte(n))
	case n <= math.MaxUint16:
		f.b = binary.BigEndian.AppendUint16(append(f.b, 0xcd), uint16(n))
	default:
		f.b = binary.BigEndian.AppendUint32(append(f.b, 0xce), n)
	}
	return f
}

func (f *legacyFields) flag(key string, set bool) *legacyFields {
	f.key(key)
	f.b = append(f.b, 0xc2)
	if set {
		f.b[len(f.b)-1]++
	}
	return f
}

func (f *legacyFields) text(key, s string) *legacyFields { return f.raw(key, append([]byte{}, s...)) }

func (f *legacyFields) raw(key string, b []byte) *legacyFields {
	f.key(key)
	switch n := len(b); {
	case b == nil:
		f.b = append(f.b, 0xc0)
	case n < 32:
		f.b = append(f.b, 0xa0|byte(n))
	case n <= math.MaxUint16:
		f.b = binary.BigEndian.AppendUint16(append(f.b, 0xda), uint16(n))
	default:
		f.b = binary.BigEndian.AppendUint32(append(f.b, 0xdb), uint32(n))
	}
	f.b = append(f.b, b...)
	return f
}

// legacySource is what messages are decoded from. The decoder reads no byte past a message.
type legacySource interface {
	io.Reader
	io.ByteReader
}

// Errors of decoding.
var (
	errLegacyMalformed = errors.New("malformed message")
	errLegacyLimit     = errors.New("message is over a limit")
)

// legacyDepthMax bounds the nesting of unknown values, and of packets in packets. memberlist nests three
// layers: checksum, compression and compound.
const legacyDepthMax = 8

// legacyDecoder reads values. After the first error all methods return zero values.
type legacyDecoder struct {
	from legacySource
	left int // bytes that may still be read
	err  error
}

func (d *legacyDecoder) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

func (d *legacyDecoder) spend(n uint64) bool {
	if n > uint64(d.left) {
		d.fail(fmt.Errorf("%w: %d more bytes, with room for %d", errLegacyLimit, n, d.left))
	}
	if d.err != nil {
		return false
	}
	d.left -= int(n)
	return true
}

// fixed reads a big-endian number of size bytes.
func (d *legacyDecoder) fixed(size int) (n uint64) {
	for ; size > 0 && d.spend(1); size-- {
		c, err := d.from.ReadByte()
		d.fail(err)
		n = n<<8 | uint64(c)
	}
	return n
}

// take reads n bytes. Memory grows with the bytes that arrive, not with the length that was claimed.
func (d *legacyDecoder) take(n uint64) (b []byte) {
	if !d.spend(n) {
		return nil
	}
	for len(b) < int(n) && d.err == nil {
		have := len(b)
		more := min(int(n)-have, max(have, 4096))
		b = slices.Grow(b, more)[:have+more]
		_, err := io.ReadFull(d.from, b[have:])
		d.fail(err)
	}
	if d.err != nil {
		return nil
	}
	return b
}

// legacyShape is the type of a MessagePack value, as far as the messages tell types apart.
type legacyShape int

const (
	legacyShapeNil    legacyShape = iota
	legacyShapeNumber             // an integer that is not negative, or a boolean
	legacyShapeRaw
	legacyShapeMap
	legacyShapeArray
	legacyShapeOpaque // anything else
)

// head reads the beginning of a value. n is the value of a number, the count of entries of a map or
// array, and otherwise the count of bytes that follow.
func (d *legacyDecoder) head() (s legacyShape, n uint64) {
	switch c := d.fixed(1); {
	case c < 0x80:
		return legacyShapeNumber, c
	case c < 0x90:
		return legacyShapeMap, c & 0x0f
	case c < 0xa0:
		return legacyShapeArray, c & 0x0f
	case c < 0xc0:
		return legacyShapeRaw, c & 0x1f
	case c == 0xc0:
		return legacyShapeNil, 0
	case c == 0xc2, c == 0xc3:
		return legacyShapeNumber, c & 1
	case c >= 0xc4 && c <= 0xc6:
		return legacyShapeRaw, d.fixed(1 << (c - 0xc4))
	case c >= 0xc7 && c <= 0xc9:
		return legacyShapeOpaque, 1 + d.fixed(1<<(c-0xc7))
	case c == 0xca, c == 0xcb:
		return legacyShapeOpaque, 4 << (c - 0xca)
	case c >= 0xcc && c <= 0xcf:
		return legacyShapeNumber, d.fixed(1 << (c - 0xcc))
	case c >= 0xd0 && c <= 0xd3:
		size := 1 << (c - 0xd0)
		if n := d.fixed(size); n>>(8*size-1) == 0 {
			return legacyShapeNumber, n
		}
	case c >= 0xd4 && c <= 0xd8:
		return legacyShapeOpaque, 1 + 1<<(c-0xd4)
	case c >= 0xd9 && c <= 0xdb:
		return legacyShapeRaw, d.fixed(1 << (c - 0xd9))
	case c == 0xdc, c == 0xdd:
		return legacyShapeArray, d.fixed(2 << (c - 0xdc))
	case c == 0xde, c == 0xdf:
		return legacyShapeMap, d.fixed(2 << (c - 0xde))
	}
	return legacyShapeOpaque, 0
}

// expect reads the head of a value of one shape, with an n of at most limit. Nil counts as zero.
func (d *legacyDecoder) expect(want legacyShape, limit uint64) uint64 {
	s, n := d.head()
	switch {
	case s != want && s != legacyShapeNil:
		d.fail(fmt.Errorf("%w: a value has the wrong type", errLegacyMalformed))
	case n > limit:
		d.fail(fmt.Errorf("%w: %d, at most %d", errLegacyLimit, n, limit))
	}
	if d.err != nil {
		return 0
	}
	return n
}

func (d *legacyDecoder) number(limit uint64) uint64 { return d.expect(legacyShapeNumber, limit) }

func (d *legacyDecoder) raw(limit uint64) []byte { return d.take(d.expect(legacyShapeRaw, limit)) }

func (d *legacyDecoder) text() string { return string(d.raw(legacyTextMax)) }

// entries reads a map. value reads the value of a key, or returns false to have it skipped.
func (d *legacyDecoder) entries(value func(key string) bool) {
	for n := d.expect(legacyShapeMap, math.MaxUint8); n > 0 && d.err == nil; n-- {
		if !value(d.text()) {
			d.skip(0)
		}
	}
}

func (d *legacyDecoder) skip(depth int) {
	if depth > legacyDepthMax {
		d.fail(fmt.Errorf("%w: nested more than %d deep", errLegacyLimit, legacyDepthMax))
	}
	switch s, n := d.head(); s {
	case legacyShapeRaw, legacyShapeOpaque:
		d.take(n)
	case legacyShapeMap:
		n *= 2
		fallthrough
	case legacyShapeArray:
		for ; n > 0 && d.err == nil; n-- {
			d.skip(depth + 1)
		}
	case legacyShapeNil, legacyShapeNumber:
	}
}
