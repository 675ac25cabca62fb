package sketch

import (
	"encoding/hex"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestARunIsGolden(t *testing.T) {
	e := encoderOf(Key{1}, 3, items(theirs, 2))
	const want = `
		00000000 00000002 c52f6945debe
		00000000000000000000000000000001 c52f6945debe 0002
		00000000000000010000000000000000 badf9fbe50a6 0001`
	if got := hex.EncodeToString(e.AppendRun(nil, 0, 0, 2)); got != strings.Join(strings.Fields(want), "") {
		t.Errorf("got %s", got)
	}
}

func TestARunFitsItsSize(t *testing.T) {
	e := encoderOf(Key{}, 100, items(common, 1))
	for _, size := range []int{runHeaderSize, runHeaderSize + SymbolSize - 1, 1180} {
		if run := e.AppendRun(nil, 0, 0, Fit(size)); len(run) > size || len(run)+SymbolSize <= size {
			t.Errorf("%d bytes for %d", len(run), size)
		}
	}
	if Fit(0) != 0 {
		t.Error("Fit(0) is not 0")
	}
}

// Symbols from before and after a change of the set must not be mixed.
func TestARunOfAChangedSetStartsAnew(t *testing.T) {
	e := encoderOf(Key{}, 40, items(common, 100))
	var d Decoder
	if err := d.Add(e.AppendRun(nil, 0, 0, 10)); err != nil {
		t.Fatal(err)
	}
	late := e.AppendRun(nil, d.Len(), d.Mark(), 10)
	e.Add(numbered(theirs, 1))
	if err := d.Add(e.AppendRun(nil, d.Len(), d.Mark(), 10)); err != nil || d.Len() != 20 || d.Mark() != e.Mark() {
		t.Errorf("%v, %d symbols", err, d.Len())
	}
	if err := d.Add(late); err == nil {
		t.Error("a run of the former set was accepted")
	}
}

func TestRunsThatDoNotFitChangeNothing(t *testing.T) {
	e := encoderOf(Key{}, 40, items(common, 100))
	run := e.AppendRun(nil, 0, 0, 10)
	var d Decoder
	if err := d.Add(run); err != nil {
		t.Fatal(err)
	}
	for name, b := range map[string][]byte{
		"nothing":       nil,
		"header cut":    run[:runHeaderSize-1],
		"symbol cut":    run[:len(run)-1],
		"a gap":         e.AppendRun(nil, 11, d.Mark(), 10),
		"an old one":    e.AppendRun(nil, 9, d.Mark(), 10),
		"too many":      append(slices.Clone(run[:runHeaderSize]), make([]byte, (SymbolsMax+1)*SymbolSize)...),
		"from far away": append([]byte{0xff, 0xff, 0xff, 0xff}, run[4:]...),
	} {
		if err := d.Add(b); err == nil {
			t.Errorf("%s was accepted", name)
		}
		if d.Len() != 10 || d.Mark() != e.Mark() {
			t.Errorf("%s changed the decoder", name)
		}
	}
}

// A malicious peer that knows the key crafts its symbols. Each holds one item that does not
// belong in it, so that removing the item makes other symbols look like a single item.
func TestPeelingEnds(t *testing.T) {
	const length = SymbolsMax
	own := NewEncoder(Key{})
	own.Grow(length, slices.Values([]Item(nil)))
	d := Decoder{symbols: make([]symbol, length)}
	for i := range d.symbols {
		item := numbered(theirs, i%100)
		high, low := item.words()
		d.symbols[i].toggle(high, low, own.key.hash(&item), 1)
	}
	diff, need := d.Decode(own)
	if need <= SymbolsMax || len(diff.Theirs)+len(diff.Ours) > 0 {
		t.Errorf("%d symbols wanted, %d and %d found", need, len(diff.Theirs), len(diff.Ours))
	}
	if found := len(d.diff.Theirs) + len(d.diff.Ours); found > length || len(d.pure) > length+100 {
		t.Errorf("%d items peeled, %d symbols listed", found, len(d.pure))
	}
}

// FuzzDecoder takes any two runs, and never holds more than was sent.
func FuzzDecoder(f *testing.F) {
	own := encoderOf(Key{}, 64, items(common, 100), items(ours, 3))
	peer := encoderOf(Key{}, 64, items(common, 100), items(theirs, 30))
	f.Add(peer.AppendRun(nil, 0, 0, 20), peer.AppendRun(nil, 20, peer.Mark(), 44))
	f.Add(peer.AppendRun(nil, 0, 0, 64), []byte{})
	f.Add(own.AppendRun(nil, 0, 0, 1), own.AppendRun(nil, 1, own.Mark(), 0))
	f.Fuzz(func(t *testing.T, one, two []byte) {
		var d Decoder
		for _, run := range [][]byte{one, two} {
			before := d.Len()
			if err := d.Add(run); err != nil && d.Len() != before {
				t.Error("a refused run changed the decoder")
			}
			if d.Len()*SymbolSize > len(one)+len(two) {
				t.Errorf("%d symbols of %d bytes", d.Len(), len(one)+len(two))
			}
			diff, need := d.Decode(own)
			if found := len(diff.Theirs) + len(diff.Ours); found > d.Len() || need == 0 && d.Len() == 0 {
				t.Errorf("%d items of %d symbols, %d wanted", found, d.Len(), need)
			}
		}
	})
}

func TestDecodingAgainAllocatesNothing(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	own := encoderOf(Key{}, 64, items(common, 100), items(ours, 10))
	peer := encoderOf(Key{}, 64, items(common, 100), items(theirs, 10))
	var d Decoder
	run := peer.AppendRun(nil, 0, 0, 64)
	if got := testing.AllocsPerRun(100, func() {
		if err := d.Add(run); err != nil {
			t.Fatal(err)
		}
		if _, need := d.Decode(own); need != 0 {
			t.Fatal("not decoded")
		}
		own.Add(Item{1})
		own.Remove(Item{1})
		run = peer.AppendRun(run[:0], 0, 0, 64)
	}); got != 0 {
		t.Errorf("%v allocations", got)
	}
}
