package sketch

import "iter"

// SymbolsMax bounds the symbols of a sketch. They take 2 MiB, and are enough for some 48,000
// differences. If there are more, it is simpler to send everything, and costs little more.
const SymbolsMax = 1 << 16

// symbol is the sum of some items.
type symbol struct {
	high, low uint64 // exclusive or of the items
	check     uint64 // exclusive or of their checksums
	count     int16  // number of items modulo 2¹⁶, which is enough for a difference
}

// toggle adds an item to the sum if by is 1, and removes it if by is -1.
func (s *symbol) toggle(high, low, check uint64, by int16) {
	s.high ^= high
	s.low ^= low
	s.check ^= check
	s.count += by
}

// Encoder has the first symbols of a set, and keeps them up to date while the set changes. It
// does not store the items, so they take no memory here. Each change updates some 2·ln(n) of n
// symbols. The same Encoder serves all peers.
type Encoder struct {
	key     Key
	symbols []symbol
	items   int
}

// NewEncoder returns the encoder of the empty set. Until Grow is called it keeps no
// symbols, and changes are cheap.
func NewEncoder(key Key) *Encoder { return &Encoder{key: key} }

// Len returns the number of symbols that are kept.
func (e *Encoder) Len() int { return len(e.symbols) }

// Items returns the size of the set.
func (e *Encoder) Items() int { return e.items }

// Add adds an item, which must not be in the set.
func (e *Encoder) Add(item Item) { e.change(&item, 1) }

// Remove removes an item, which must be in the set.
func (e *Encoder) Remove(item Item) { e.change(&item, -1) }

func (e *Encoder) change(item *Item, by int16) {
	e.items += int(by)
	if len(e.symbols) > 0 {
		toggle(e.symbols, item, e.key.hash(item), by)
	}
}

// toggle adds an item to the symbols that it belongs to, or removes it from them.
func toggle(symbols []symbol, item *Item, check uint64, by int16) {
	high, low := item.words()
	for w := (walk{state: check}); w.index < uint64(len(symbols)); w.next() {
		symbols[w.index].toggle(high, low, check, by)
	}
}

// Grow makes the encoder keep at least length symbols from now on, up to [SymbolsMax]. It goes
// through the whole set, at some 0.2 µs an item, so callers should at least double the length
// each time. It panics if items are not the ones that were added before.
func (e *Encoder) Grow(length int, items iter.Seq[Item]) {
	old := len(e.symbols)
	length = min(length, SymbolsMax)
	if length <= old {
		return
	}
	grown := make([]symbol, length)
	count := 0
	for item := range items {
		toggle(grown, &item, e.key.hash(&item), 1)
		count++
	}
	if count != e.items || old > 0 && grown[0] != e.symbols[0] {
		panic("sketch: grown over another set")
	}
	e.symbols = grown
}
