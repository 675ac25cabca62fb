package sketch

import (
	"encoding/binary"
	"slices"
	"testing"
)

// The first vector is that of SipHash's authors for the input 00 01 … 0f, the
// low six bytes of it.
func TestChecksumsAreGolden(t *testing.T) {
	var key Key
	var item Item
	for i := range item {
		key[i], item[i] = byte(i), byte(i)
	}
	if got, want := key.hash(&item), uint64(0x3f2acc7f57c29bdb&(1<<48-1)); got != want {
		t.Errorf("checksum %x, want %x", got, want)
	}
}

// All nodes must compute the same values, or they could never reconcile.
func TestWalksAreGolden(t *testing.T) {
	for state, want := range map[uint64][]uint64{
		0:           {0, 1, 3, 8, 9, 33, 75, 437, 557, 2174, 2284, 5763},
		1:           {0, 1, 2, 3, 4, 6, 9, 11, 22, 80, 102, 254},
		1<<48 - 1:   {0, 1, 3, 4, 18, 95, 337, 1230, 1407, 1493, 2687, 4897},
		0x123456789: {0, 2, 3, 4, 7, 24, 36, 38, 87, 92, 259, 309},
	} {
		w := walk{state: state}
		var got []uint64
		for range 12 {
			got = append(got, w.index)
			w.next()
		}
		if !slices.Equal(got, want) {
			t.Errorf("walk of %#x: %v, want %v", state, got, want)
		}
	}
}

// The density is what makes the sequence decode: an item is in symbol i with
// probability 2/(i+2), independently of all others.
func TestAnItemIsInSymbolIWithProbabilityTwoInIPlusTwo(t *testing.T) {
	const items, length = 200_000, 64
	var in [length]int
	var both int // in 10 and in 20
	for i := range items {
		ten, twenty := false, false
		for w := (walk{state: uint64(i) << 8}); w.index < length; w.next() {
			in[w.index]++
			ten, twenty = ten || w.index == 10, twenty || w.index == 20
		}
		if ten && twenty {
			both++
		}
	}
	for i, got := range in {
		want := 2 * items / (i + 2)
		if diff := got - want; diff*diff > 20*want { // 4.5 standard deviations
			t.Errorf("symbol %d has %d items of %d, want about %d", i, got, items, want)
		}
	}
	if want := items * 2 / 12 * 2 / 22; (both-want)*(both-want) > 20*want {
		t.Errorf("symbols 10 and 20 share %d items, want about %d", both, want)
	}
}

func TestWalksRise(t *testing.T) {
	for _, state := range []uint64{0, 1, 1<<48 - 1} {
		w := walk{state: state}
		for w.index < SymbolsMax {
			before := w.index
			w.next()
			if w.index <= before {
				t.Fatalf("from %d to %d", before, w.index)
			}
		}
	}
}

// numbered returns the nth item of a kind.
func numbered(kind, n int) (i Item) {
	binary.BigEndian.PutUint64(i[:], uint64(kind))
	binary.BigEndian.PutUint64(i[8:], uint64(n))
	return i
}
