package sketch

import (
	"bytes"
	"maps"
	"slices"
	"sort"
	"testing"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// Kinds of items: those that both sides have, and those of one.
const (
	common = iota
	theirs
	ours
)

func items(kind, n int) []Item {
	s := make([]Item, n)
	for i := range s {
		s[i] = numbered(kind, i)
	}
	return s
}

// encoderOf returns the encoder of a set, with length symbols.
func encoderOf(key Key, length int, sets ...[]Item) *Encoder {
	all := slices.Concat(sets...)
	e := NewEncoder(key)
	for _, item := range all {
		e.Add(item)
	}
	e.Grow(length, slices.Values(all))
	return e
}

func sorted(items []Item) []Item {
	return slices.SortedFunc(slices.Values(items), func(a, b Item) int { return bytes.Compare(a[:], b[:]) })
}

func (d Difference) equal(theirs, ours []Item) bool {
	return slices.Equal(sorted(d.Theirs), sorted(theirs)) && slices.Equal(sorted(d.Ours), sorted(ours))
}

// reconcile runs the protocol: it asks for as many symbols as the decoder wants,
// until it knows the difference. It returns that, the runs and their bytes.
func reconcile(t testing.TB, own, peer *Encoder, ownItems, peerItems []Item) (diff Difference, runs, size int) {
	var d Decoder
	for {
		diff, need := d.Decode(own)
		if need == 0 {
			return diff, runs, size
		}
		if need > SymbolsMax {
			t.Fatalf("gave up after %d symbols", d.Len())
		}
		own.Grow(need, slices.Values(ownItems))
		peer.Grow(need, slices.Values(peerItems))
		run := peer.AppendRun(nil, d.Len(), d.Mark(), need-d.Len())
		if err := d.Add(run); err != nil {
			t.Fatal(err)
		}
		runs, size = runs+1, size+len(run)
	}
}

func TestReconcilingCostsTheDifferenceAndNotTheSet(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	shared := items(common, 100_000)
	for _, c := range []struct{ differ, runs, size int }{
		{0, 1, 1_200}, {10, 1, 1_200}, {1_000, 2, 60_000}, {10_000, 3, 600_000},
	} {
		theirs, ours := items(theirs, c.differ/2), items(ours, c.differ/2)
		ownItems, peerItems := slices.Concat(shared, ours), slices.Concat(shared, theirs)
		diff, runs, size := reconcile(t, encoderOf(Key{1}, 0, ownItems), encoderOf(Key{1}, 0, peerItems), ownItems, peerItems)
		if !diff.equal(theirs, ours) {
			t.Errorf("%d differ: found %d and %d", c.differ, len(diff.Theirs), len(diff.Ours))
		}
		t.Logf("%d differ: %d runs, %d bytes", c.differ, runs, size)
		if runs > c.runs || size > c.size {
			t.Errorf("%d differ: %d runs and %d bytes, want at most %d and %d", c.differ, runs, size, c.runs, c.size)
		}
	}
}

// symbolsFor returns the fewest symbols from which the difference can be found, by binary search.
func symbolsFor(own, peer *Encoder) int {
	return sort.Search(peer.Len(), func(n int) bool {
		d := Decoder{symbols: peer.symbols[:n]}
		_, need := d.Decode(own)
		return need == 0
	})
}

// As in the paper: 1.35 symbols an item for many, and some 1.7 for a few.
func TestOverheadIsThatOfThePaper(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, c := range []struct {
		differ, trials int
		most           float64
	}{{1, 200, 1}, {2, 2000, 1.7}, {4, 2000, 1.8}, {10, 1000, 1.8}, {100, 100, 1.5}, {1_000, 10, 1.4}, {10_000, 2, 1.37}} {
		total := 0
		for trial := range c.trials {
			key := Key{byte(trial), byte(trial >> 8)}
			peer := encoderOf(key, 2*c.differ+60, items(theirs, c.differ))
			own := encoderOf(key, 2*c.differ+60)
			total += symbolsFor(own, peer)
		}
		got := float64(total) / float64(c.trials*c.differ)
		t.Logf("%d differ: %.2f symbols an item", c.differ, got)
		if got > c.most {
			t.Errorf("%d differ: %.2f symbols an item, want at most %.2f", c.differ, got, c.most)
		}
	}
}

// From the first datagram on, a decoder asks for about as many symbols as it needs.
func TestTheDifferenceIsEstimated(t *testing.T) {
	shared := items(common, 1_000)
	for _, differ := range [][2]int{{50, 50}, {500, 500}, {1_000, 0}, {0, 5_000}, {40_000, 0}} {
		theirs, ours := items(theirs, differ[0]), items(ours, differ[1])
		var d Decoder
		if err := d.Add(encoderOf(Key{}, needMin, shared, theirs).AppendRun(nil, 0, 0, needMin)); err != nil {
			t.Fatal(err)
		}
		_, need := d.Decode(encoderOf(Key{}, needMin, shared, ours))
		if all := differ[0] + differ[1]; need < all*5/4 || need > all*5/2 {
			t.Errorf("%d and %d differ, %d symbols wanted", differ[0], differ[1], need)
		}
	}
}

// Whatever is added and removed, before and after an encoder has grown, it describes its
// set, and two encoders find the difference of their sets.
func TestEncodersFollowTheirSets(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		key := Key(rapid.SliceOfN(rapid.Byte(), 16, 16).Draw(rt, "key"))
		sets := [2]map[Item]bool{{}, {}}
		encoders := [2]*Encoder{NewEncoder(key), NewEncoder(key)}
		side := rapid.IntRange(0, 1)
		list := func(i int) []Item { return sorted(slices.Collect(maps.Keys(sets[i]))) }
		rt.Repeat(map[string]func(*rapid.T){
			"change": func(rt *rapid.T) {
				i, item := side.Draw(rt, "side"), numbered(common, rapid.IntRange(0, 50).Draw(rt, "item"))
				if sets[i][item] {
					encoders[i].Remove(item)
					delete(sets[i], item)
				} else {
					encoders[i].Add(item)
					sets[i][item] = true
				}
			},
			"grow": func(rt *rapid.T) {
				i := side.Draw(rt, "side")
				encoders[i].Grow(rapid.IntRange(0, 100).Draw(rt, "length"), slices.Values(list(i)))
			},
			"reconcile": func(rt *rapid.T) {
				own, peer := list(0), list(1)
				diff, _, _ := reconcile(t, encoders[0], encoders[1], own, peer)
				without := func(a []Item, b map[Item]bool) []Item {
					return slices.DeleteFunc(slices.Clone(a), func(i Item) bool { return b[i] })
				}
				if !diff.equal(without(peer, sets[0]), without(own, sets[1])) {
					rt.Fatalf("found %d and %d of %v and %v", len(diff.Theirs), len(diff.Ours), own, peer)
				}
			},
			"": func(rt *rapid.T) {
				for i, e := range encoders {
					if fresh := encoderOf(key, e.Len(), list(i)); !slices.Equal(fresh.symbols, e.symbols) || fresh.Items() != e.Items() {
						rt.Fatal("the symbols are not those of the set")
					}
				}
			},
		})
	})
}

func TestGrowingOverAnotherSetPanics(t *testing.T) {
	e := encoderOf(Key{}, 10, items(common, 5))
	for _, other := range [][]Item{items(common, 4), items(theirs, 5)} {
		func() {
			defer func() {
				if recover() == nil {
					t.Error("no panic")
				}
			}()
			e.Grow(20, slices.Values(other))
		}()
	}
}
