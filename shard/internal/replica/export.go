package replica

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"math/bits"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
)

// A copy travels as a stream, so that neither side holds it twice:
//
//	kind                 kindWhole or kindDelta
//	sum                  only in a delta: see [Replica.sum]
//	dots                 only in a delta with Query.Dots: the number of writers, and for each its ID, a count, and the gaps between numbers
//	three counts         of writers, deduplication records and items
//	writers, deduplication records    each deduplication record with its result
//	items                in a delta, only those with a version that the asker has not seen
//
// A copy keeps no trace of a deletion, so a delta cannot list deleted keys. The asker finds out by the sum whether it has
// keys too many. Only then does it ask for the dots of all values, which take a byte or two each.
const (
	kindWhole = iota
	kindDelta
)

// Query says in which form a member asks for a copy.
type Query struct {
	Since Vector `json:",omitempty"` // of the asker's copy; a delta is possible if the other includes it
	Dots  bool   `json:",omitzero"`
}

// ErrDiffers means that a delta has left the asker with other values than the sender has.
var ErrDiffers = errors.New("the copies still differ")

// textMax bounds what a malformed length can make a reader allocate. It has room for 64 concurrent values.
const textMax = 16 << 20

// Export returns the stream of a copy, which must not change while that is read.
func (r *Replica) Export(q Query) io.Reader {
	e, items := &exporter{from: r}, r.Len()
	e.next, e.hasNext = r.Seek("")
	isDelta := len(q.Since) > 0 && r.Seen.Includes(q.Since)
	if isDelta {
		e.since, items = q.Since, 0
		for item := range r.Items {
			if e.includes(item) {
				items++
			}
		}
	}
	e.hasNext = e.hasNext && items > 0
	b := []byte{kindWhole}
	if isDelta {
		b = field.AppendID([]byte{kindDelta}, r.sum())
		if q.Dots {
			b = r.appendDots(b)
		}
	}
	b = field.AppendNumbers(b, uint64(len(r.Seen)), uint64(len(r.dedups)), uint64(items))
	for writer, n := range r.Seen {
		b = field.AppendNumbers(field.AppendID(b, writer), n)
	}
	for session, last := range r.dedups {
		b = field.AppendNumbers(field.AppendID(field.AppendID(b, session), last.Writer), last.N, last.Seq, last.Written)
		b = field.AppendText(b, last.Result)
	}
	e.rest = string(b)
	return e
}

// sum is a checksum of the dots of all values.
func (r *Replica) sum() (sum uint64) {
	for item := range r.Items {
		for v := range item.Record().All {
			high, low := bits.Mul64(v.Writer^(v.N*0x9e3779b97f4a7c15), v.N^0xe7037ed1a0b428db)
			sum += high ^ low
		}
	}
	return sum
}

func (r *Replica) appendDots(b []byte) []byte {
	numbers := map[uint64][]uint64{}
	for item := range r.Items {
		for v := range item.Record().All {
			numbers[v.Writer] = append(numbers[v.Writer], v.N)
		}
	}
	b = field.AppendNumbers(b, uint64(len(numbers)))
	for writer, all := range numbers {
		slices.Sort(all)
		b = field.AppendNumbers(field.AppendID(b, writer), uint64(len(all)))
		last := uint64(0)
		for _, n := range all {
			b, last = field.AppendNumbers(b, n-last), n
		}
	}
	return b
}

type exporter struct {
	from    *Replica
	since   Vector // nil for a whole copy
	rest    string // of the head or of an item
	next    string // the key after that item
	hasNext bool
}

// includes reports whether an item belongs in the stream.
func (e *exporter) includes(item Item) bool {
	if e.since == nil {
		return true
	}
	for v := range item.Record().All {
		if !e.since.Has(v.Dot) {
			return true
		}
	}
	return false
}

func (e *exporter) Read(b []byte) (n int, _ error) {
	for n < len(b) {
		if e.rest == "" {
			if !e.hasNext {
				return n, io.EOF
			}
			var item Item
			item, e.next, e.hasNext = e.from.Step(e.next)
			if e.includes(item) {
				e.rest = string(item)
			}
		}
		copied := copy(b[n:], e.rest)
		n, e.rest = n+copied, e.rest[copied:]
	}
	return n, nil
}

// Import reads the answer to a query, and returns the sender's copy. base is the copy whose vector the query has; Import changes
// it, and may return it. With [ErrDiffers], base has all values of the sender and some more, and serves as the base for a
// query with Dots.
func Import(from io.Reader, q Query, base *Replica) (*Replica, error) {
	in := &importer{from: bufio.NewReader(from)}
	r, sum := New(), uint64(0)
	isDelta := in.number() == kindDelta
	if isDelta {
		if len(q.Since) == 0 {
			return nil, field.ErrMalformed
		}
		r, sum = base, in.id()
		if q.Dots {
			r.keepOnly(in.dots())
		}
	}
	writers, sessions, items := in.number(), in.number(), in.number()
	head := New()
	for ; writers > 0 && in.err == nil; writers-- {
		writer := in.id()
		head.Seen[writer] = in.number()
	}
	for ; sessions > 0 && in.err == nil; sessions-- {
		session := in.id()
		last := Dedup{Dot: Dot{in.id(), in.number()}, Seq: in.number(), Written: in.number()}
		last.Result = string(in.text(in.scratch[:0], in.number()))
		head.setDedup(session, last)
	}
	r.SetHead(head)
	for ; items > 0 && in.err == nil; items-- {
		r.Set(in.item())
	}
	switch {
	case in.err != nil:
		if !isDelta {
			r.Free()
		}
		return nil, in.err
	case isDelta && r.sum() != sum:
		return nil, ErrDiffers
	}
	return r, nil
}

// keepOnly removes the versions whose dots are not among some sorted numbers for each writer.
func (r *Replica) keepOnly(dots map[uint64][]uint64) {
	for item := range r.Items {
		key, all := item.Split()
		kept := all.without(func(v Version) bool {
			_, found := slices.BinarySearch(dots[v.Writer], v.N)
			return !found
		})
		if kept != all {
			r.Set(ItemOf(key, kept))
		}
	}
}

// importer reads fields from a stream. It keeps the first error.
type importer struct {
	from    *bufio.Reader
	scratch []byte
	err     error
}

func (in *importer) number() uint64 {
	n, err := binary.ReadUvarint(in.from)
	in.err = cmp.Or(in.err, err)
	return n
}

func (in *importer) id() uint64 {
	id := field.Bytes{Rest: in.text(in.scratch[:0], 8)}
	return id.ID()
}

// text appends the next bytes to b, which shares its memory with scratch.
func (in *importer) text(b []byte, length uint64) []byte {
	if length > textMax || in.err != nil {
		in.err = cmp.Or(in.err, field.ErrMalformed)
		return b
	}
	in.scratch = slices.Grow(b, int(length))[:len(b)+int(length)]
	_, in.err = io.ReadFull(in.from, in.scratch[len(b):])
	return in.scratch
}

func (in *importer) item() Item {
	b := in.scratch[:0]
	for range 2 { // the key and the record
		length := in.number()
		b = in.text(binary.AppendUvarint(b, length), length)
	}
	return Item(b)
}

func (in *importer) dots() map[uint64][]uint64 {
	dots := map[uint64][]uint64{}
	for writers := in.number(); writers > 0 && in.err == nil; writers-- {
		writer, n := in.id(), uint64(0)
		for count := in.number(); count > 0 && in.err == nil; count-- {
			n += in.number()
			dots[writer] = append(dots[writer], n)
		}
	}
	return dots
}

// Fetch returns another member's copy, and transfers only what the given copy lacks. It uses up that copy. ask sends a query, and
// calls read with the answer.
func Fetch(own *Replica, ask func(q Query, read func(io.Reader) error) error) (theirs *Replica, err error) {
	for attempt := range 3 { // a delta, a delta with dots, and the whole copy
		q := Query{Dots: attempt == 1}
		if attempt < 2 {
			q.Since = maps.Clone(own.Seen)
		}
		err = ask(q, func(from io.Reader) (err error) {
			theirs, err = Import(from, q, own)
			return err
		})
		if !errors.Is(err, ErrDiffers) {
			break
		}
	}
	if theirs != own {
		own.Free()
	}
	return theirs, err
}
