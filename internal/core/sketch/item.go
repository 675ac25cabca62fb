package sketch

import (
	"encoding/binary"
	"math/bits"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
)

// Item is an element of a set: a hash, or an identifier that is the same on
// every node.
type Item [16]byte

// Key makes the checksums of each cluster different. An attacker who does not know it cannot
// choose items that look like the sum of others, or that are all in the same symbols.
type Key [16]byte

// checkSize is the length of a checksum, in bytes. Some ten symbols are checked for each item
// that differs, so one in 10¹³ differences is wrong.
const checkSize = 6

// hash returns the item's checksum: SipHash-2-4 (Aumasson, Bernstein, 2012), cut to checkSize.
func (k *Key) hash(item *Item) uint64 {
	k0, k1 := binary.LittleEndian.Uint64(k[:8]), binary.LittleEndian.Uint64(k[8:])
	s := sip{k0 ^ 0x736f6d6570736575, k1 ^ 0x646f72616e646f6d, k0 ^ 0x6c7967656e657261, k1 ^ 0x7465646279746573}
	s.take(binary.LittleEndian.Uint64(item[:8]))
	s.take(binary.LittleEndian.Uint64(item[8:]))
	s.take(uint64(len(item)) << 56)
	s.c ^= 0xff
	for range 4 {
		s.round()
	}
	return (s.a ^ s.b ^ s.c ^ s.d) & (1<<(8*checkSize) - 1)
}

type sip struct{ a, b, c, d uint64 }

func (s *sip) take(word uint64) {
	s.d ^= word
	s.round()
	s.round()
	s.a ^= word
}

func (s *sip) round() {
	s.a += s.b
	s.c += s.d
	s.b = bits.RotateLeft64(s.b, 13) ^ s.a
	s.d = bits.RotateLeft64(s.d, 16) ^ s.c
	s.a = bits.RotateLeft64(s.a, 32)
	s.c += s.b
	s.a += s.d
	s.b = bits.RotateLeft64(s.b, 17) ^ s.c
	s.d = bits.RotateLeft64(s.d, 21) ^ s.a
	s.c = bits.RotateLeft64(s.c, 32)
}

// walk visits the symbols that an item belongs to, in ascending order. All items belong to symbol
// 0, and each one belongs to symbol i with probability 1/(1+i/2) (section 4). The random numbers
// for that come from its checksum.
type walk struct {
	state uint64
	index uint64
}

// next moves to the next symbol. From symbol i, it skips all symbols up to j with probability
//
//	 j                      i+1   i+2
//	 ∏  (1 − 2/(k+2))   =   ——— · ———
//	k=i+1                   j+1   j+2
//
// That is the product of the probabilities with which two independent steps go beyond j, so next
// takes the shorter of two such steps. Each of them needs one division of integers. The formula
// of the paper needs a square root instead. In floating point, it may differ between machines,
// and then they could not decode each other's symbols.
func (w *walk) next() {
	w.state += 0x9e3779b97f4a7c15 // as SplitMix64 does
	r := draw.Mix(w.state)
	one := ((w.index+1)<<32 - 1) / max(r>>32, 1)
	two := ((w.index+2)<<32-1)/max(r&(1<<32-1), 1) - 1
	w.index = min(one, two)
}
