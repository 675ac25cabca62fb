package sketch

import (
	"encoding/binary"
	"errors"
)

// A run is a part of the sequence of a set, in the form in which it is sent:
//
//	from 4 | items 4 | mark 6 | symbol 24 …
//
// and a symbol is
//
//	sum of items 16 | sum of checksums 6 | count 2
//
// All numbers are big-endian. The mark is the sum of all checksums. Two runs with the same mark
// belong to the same set.
const (
	runHeaderSize = 4 + 4 + checkSize
	// SymbolSize is the length of a symbol in a run, in bytes.
	SymbolSize = 16 + checkSize + 2
)

// ErrRun is returned for a run that is malformed, too long, or not the next one.
var ErrRun = errors.New("run of symbols does not fit")

// Fit returns how many symbols a run of at most size bytes holds.
func Fit(size int) int { return max(0, (size-runHeaderSize)/SymbolSize) }

// Mark identifies the set that an encoder has, or whose symbols a decoder has. It is 0 if
// there are no symbols.
type Mark uint64

func markOf(symbols []symbol) Mark {
	if len(symbols) == 0 {
		return 0
	}
	return Mark(symbols[0].check)
}

// Mark returns the mark of the set as it is now.
func (e *Encoder) Mark() Mark { return markOf(e.symbols) }

// AppendRun appends up to count symbols, beginning with number from. mark is that of the decoder
// that needs them. If the set has changed since, the run begins with symbol 0 instead, and still
// ends at the same symbol.
func (e *Encoder) AppendRun(b []byte, from int, mark Mark, count int) []byte {
	from, count = min(max(from, 0), len(e.symbols)), min(max(count, 0), SymbolsMax)
	if from > 0 && mark != e.Mark() {
		from, count = 0, from+count
	}
	b = binary.BigEndian.AppendUint32(b, uint32(from))
	b = binary.BigEndian.AppendUint32(b, uint32(e.items))
	b = appendCheck(b, uint64(e.Mark()))
	for _, s := range e.symbols[from:min(from+count, len(e.symbols))] {
		b = binary.BigEndian.AppendUint64(b, s.high)
		b = binary.BigEndian.AppendUint64(b, s.low)
		b = appendCheck(b, s.check)
		b = binary.BigEndian.AppendUint16(b, uint16(s.count))
	}
	return b
}

// Add adds the next run of the peer's symbols. A run that starts at 0 replaces all earlier ones.
// After an error the decoder is as it was before.
func (d *Decoder) Add(run []byte) error {
	if len(run) < runHeaderSize || (len(run)-runHeaderSize)%SymbolSize != 0 {
		return ErrRun
	}
	from, items, mark := binary.BigEndian.Uint32(run), binary.BigEndian.Uint32(run[4:]), Mark(parseCheck(run[8:]))
	run = run[runHeaderSize:]
	if from != 0 && (int(from) != len(d.symbols) || mark != d.Mark()) || int(from)+len(run)/SymbolSize > SymbolsMax {
		return ErrRun
	}
	d.symbols, d.items = d.symbols[:from], items
	for ; len(run) > 0; run = run[SymbolSize:] {
		d.symbols = append(d.symbols, parseSymbol(run))
	}
	return nil
}

func appendCheck(b []byte, check uint64) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(check>>32))
	return binary.BigEndian.AppendUint32(b, uint32(check))
}

func parseCheck(b []byte) uint64 {
	return uint64(binary.BigEndian.Uint16(b))<<32 | uint64(binary.BigEndian.Uint32(b[2:]))
}

func parseSymbol(b []byte) symbol {
	return symbol{
		high:  binary.BigEndian.Uint64(b),
		low:   binary.BigEndian.Uint64(b[8:]),
		check: parseCheck(b[16:]),
		count: int16(binary.BigEndian.Uint16(b[16+checkSize:])),
	}
}

// words returns an item as the two numbers that symbols add up.
func (i *Item) words() (high, low uint64) {
	return binary.BigEndian.Uint64(i[:8]), binary.BigEndian.Uint64(i[8:])
}

func itemOf(high, low uint64) (i Item) {
	binary.BigEndian.PutUint64(i[:8], high)
	binary.BigEndian.PutUint64(i[8:], low)
	return i
}

// A gist opens an exchange. It holds the first symbols of a set. For those that follow it
// has only the number of items in each, modulo 256:
//
//	symbols 1 | run | count 1 …
//
// If there are few differences, the symbols are enough to find them. If there are many, the
// counts show how many there are, to within a tenth. So the peer can answer with the right number
// of symbols, without another round trip.
//
// In the paper, the sender streams symbols until the receiver says stop, which wastes a round trip's worth of data.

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
