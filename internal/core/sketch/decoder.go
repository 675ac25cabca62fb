package sketch

// Decoder collects the symbols of a peer's set, and finds out where it differs from the set of
// this node. The zero value is ready for use.
type Decoder struct {
	symbols []symbol
	items   uint32
	counts  []byte // of the symbols that follow, if the peer began with a gist

	rest []symbol // of the last Decode: the symbols without the items that were found
	pure []int    // indices of the symbols in rest that were found to have a single item
	diff Difference
}

// Difference has the items that only one of two sets has, in no particular order.
type Difference struct {
	Theirs, Ours []Item
}

// Len returns the number of symbols that the peer has sent. The next run has to start there.
func (d *Decoder) Len() int { return len(d.symbols) }

// Mark returns the mark of the peer's set.
func (d *Decoder) Mark() Mark { return markOf(d.symbols) }

// Decode compares the peer's set with own, the set of this node as it is now. If there are enough
// symbols, it returns the whole difference, which is valid until the next call, and need is 0.
// Otherwise need is how many symbols of both sides will probably be enough. It is larger than
// [SymbolsMax] if too much differs, or if the peer's symbols cannot be those of a set.
//
// If a peer lies, diff.Ours may contain items that were never in the set of this node.
func (d *Decoder) Decode(own *Encoder) (diff Difference, need int) {
	length := min(len(d.symbols), len(own.symbols))
	if length == 0 {
		return Difference{}, needMin
	}
	d.rest = d.rest[:0]
	for i, theirs := range d.symbols[:length] {
		ours := &own.symbols[i]
		theirs.toggle(ours.high, ours.low, ours.check, -ours.count)
		d.rest = append(d.rest, theirs)
	}
	need = d.enough(own)
	switch honest := d.peel(&own.key); {
	case !honest:
		return Difference{}, SymbolsMax + 1
	case d.rest[0] != symbol{}: // symbol 0 has all items that were not found
		return Difference{}, need
	}
	return d.diff, 0
}

// peel finds items, and removes them from all symbols, for as long as some symbol has a single
// item. Each symbol of a real set yields at most one item, and is empty after that. If there are
// more items than symbols, the peer has made the symbols up, and peeling might never end. peel
// then returns false.
func (d *Decoder) peel(key *Key) (honest bool) {
	d.pure, d.diff = d.pure[:0], Difference{d.diff.Theirs[:0], d.diff.Ours[:0]}
	for i := range d.rest {
		d.find(key, i)
	}
	for next := 0; next < len(d.pure); next++ {
		if len(d.pure) > len(d.rest) {
			return false
		}
		s := d.rest[d.pure[next]]
		if !s.single(key) { // another symbol had the same item, which was removed meanwhile
			continue
		}
		item := itemOf(s.high, s.low)
		if s.count > 0 {
			d.diff.Theirs = append(d.diff.Theirs, item)
		} else {
			d.diff.Ours = append(d.diff.Ours, item)
		}
		for w := (walk{state: s.check}); w.index < uint64(len(d.rest)); w.next() {
			d.rest[w.index].toggle(s.high, s.low, s.check, -s.count)
			d.find(key, int(w.index))
		}
	}
	return true
}

func (d *Decoder) find(key *Key, index int) {
	if d.rest[index].single(key) {
		d.pure = append(d.pure, index)
	}
}

// single reports whether the symbol has a single item.
func (s *symbol) single(key *Key) bool {
	if s.count != 1 && s.count != -1 {
		return false
	}
	item := itemOf(s.high, s.low)
	return key.hash(&item) == s.check
}

const (
	// needMin is how many symbols to ask for at first. They fit into one datagram, and are enough
	// for some 28 differences.
	needMin = 48
	// sampleMax bounds the symbols from which the size of a difference is estimated. With that
	// many, the estimate is right to within a tenth.
	sampleMax = 256
)

// enough estimates how many symbols are needed. It uses the counts in d.rest, which are those of
// the peer minus those of this node, and surplus, the difference between the sizes of the sets.
//
// If d items differ, each of them is in symbol i with probability p = 2/(i+2). So the count of
// symbol i is surplus·p on average, with a variance of d·p·(1−p). That makes each symbol an
// estimate of d, and enough takes their mean. Counts are known modulo 2¹⁶, or modulo 2⁸ for
// symbols of which a gist has only the count. That is enough to know how far they are from the
// average.
func (d *Decoder) enough(own *Encoder) int {
	surplus := int64(int32(d.items - uint32(own.items)))
	sum, sample := int64(0), min(len(d.rest)+len(d.counts), len(own.symbols), sampleMax)
	for i := int64(1); i < int64(sample); i++ {
		average := 2 * surplus / (i + 2)
		var deviation int64
		if at := int(i) - len(d.rest); at < 0 {
			deviation = int64(d.rest[i].count - int16(average))
		} else {
			deviation = int64(int8(int64(d.counts[at]) - int64(own.symbols[i].count) - average))
		}
		off := (deviation+average)*(i+2) - 2*surplus // average was rounded
		sum += off * off / (2 * i)
	}
	differ := int(min(max(sum/int64(sample), surplus, -surplus), SymbolsMax))
	return max(needMin, len(d.rest)+len(d.rest)/2, differ+differ*3/4)
}
