package memberlist

import (
	"encoding/binary"
	"fmt"
)

// legacyUnsnap decodes a block of Snappy, of up to limit bytes. A block is its decoded length, and then
// elements: literal bytes, or copies of earlier output. The two low bits of a tag say which.
func legacyUnsnap(b []byte, limit int) ([]byte, error) {
	damaged := fmt.Errorf("%w: damaged Snappy block", errLegacyMalformed)
	total, n := binary.Uvarint(b)
	if n <= 0 {
		return nil, damaged
	}
	if total > uint64(limit) {
		return nil, fmt.Errorf("%w: more than %d bytes after decompression", errLegacyLimit, limit)
	}
	var out []byte
	for b = b[n:]; len(b) > 0; {
		kind, upper := b[0]&3, uint64(b[0]>>2)
		width := [...]int{max(int(upper)-59, 0), 1, 2, 4}[kind] // of the number after the tag
		if len(b) <= width {
			return nil, damaged
		}
		var little [8]byte
		copy(little[:], b[1:1+width])
		b = b[1+width:]
		length, offset := upper+1, binary.LittleEndian.Uint64(little[:])
		if kind == 0 && width > 0 {
			length = offset + 1
		} else if kind == 1 {
			length, offset = 4+upper&7, upper>>3<<8|offset
		}
		switch {
		case length > total-uint64(len(out)):
			return nil, damaged
		case kind == 0 && length <= uint64(len(b)):
			out, b = append(out, b[:length]...), b[length:]
		case kind != 0 && offset > 0 && offset <= uint64(len(out)):
			for range length { // a copy may overlap its own output
				out = append(out, out[len(out)-int(offset)])
			}
		default:
			return nil, damaged
		}
	}
	if uint64(len(out)) != total {
		return nil, damaged
	}
	return out, nil
}
