package sketch

import "encoding/binary"

// A gist opens an exchange. It holds the first symbols of a set. For those that follow it
// has only the number of items in each, modulo 256:
//
//	symbols 1 | run | count 1 …
//
// If there are few differences, the symbols are enough to find them. If there are many, the
// counts show how many there are, to within a tenth. So the peer can answer with the right number
// of symbols, without another round trip.

// gistMax is the largest number of symbols that a gist covers, in full or by their counts.
const gistMax = 256

// AppendGist appends the gist of the set, which takes at most size bytes. Up to three quarters of
// them are for symbols.
func (e *Encoder) AppendGist(b []byte, size int) []byte {
	end := len(b) + size
	symbols := min(Fit((size-1)*3/4), len(e.symbols), gistMax-1)
	b = e.AppendRun(append(b, byte(symbols)), 0, 0, symbols)
	for _, s := range e.symbols[symbols:min(gistMax, len(e.symbols), symbols+max(end-len(b), 0))] {
		b = append(b, byte(s.count))
	}
	return b
}

// AddGist starts the decoder with the gist of the peer's set. The decoder refers to the gist,
// which must not be changed. After an error the decoder is as it was before.
func (d *Decoder) AddGist(gist []byte) error {
	if len(gist) == 0 {
		return ErrRun
	}
	counts := 1 + runHeaderSize + int(gist[0])*SymbolSize
	if len(gist) < counts || binary.BigEndian.Uint32(gist[1:]) != 0 {
		return ErrRun
	}
	if err := d.Add(gist[1:counts]); err != nil {
		return err
	}
	d.counts = gist[counts:]
	return nil
}
