package sketch

import (
	"fmt"
	"slices"
	"testing"
)

// A change of the set, with as many symbols as 1,000 differences need.
func BenchmarkChange(b *testing.B) {
	e := encoderOf(Key{}, 2048)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		e.Add(numbered(common, i))
	}
}

func BenchmarkGrow(b *testing.B) {
	all := items(common, 100_000)
	for _, length := range []int{20, 2048} {
		b.Run(fmt.Sprint(length), func(b *testing.B) {
			for b.Loop() {
				e := NewEncoder(Key{})
				e.items = len(all)
				e.Grow(length, slices.Values(all))
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(all)), "ns/item")
		})
	}
}

func BenchmarkDecode(b *testing.B) {
	for _, differ := range []int{10, 1_000, 10_000} {
		b.Run(fmt.Sprint(differ), func(b *testing.B) {
			length := differ + differ/2 + 20
			own, peer := encoderOf(Key{}, length, items(ours, differ/2)), encoderOf(Key{}, length, items(theirs, differ/2))
			d := Decoder{symbols: peer.symbols}
			b.ReportAllocs()
			for b.Loop() {
				if _, need := d.Decode(own); need != 0 {
					b.Fatal("not decoded")
				}
			}
		})
	}
}
