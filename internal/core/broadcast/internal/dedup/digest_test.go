package dedup

import (
	"math/rand/v2"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestDigestsOfAScatteredSetListAllOfItAndNothingElse(t *testing.T) {
	var s Set
	for i := range uint64(3 * RunsMax) {
		s.Mark(2 + 2*i)
	}
	d := NewDigest(rand.New(rand.NewPCG(1, 2)))
	listed := map[uint64]bool{}
	for range 100 {
		d.Begin().Add(Life{Epoch: 1, ID: member.NodeID{1}}, &s, 0)
		var h wire.Heard
		var e wire.HeardEntry
		if err := h.Decode(d.Message(wire.Heard{}).AppendBody(nil)); err != nil || !h.Next(&e) {
			t.Fatalf("no entry: %v", err)
		}
		var got Set
		got.Load(&e)
		if !got.FitsDigest() {
			t.Fatalf("an entry has %d runs", got.runs())
		}
		for seq := range s.Top() + 1 {
			listed[seq] = listed[seq] || got.Has(seq)
		}
	}
	for seq, is := range listed {
		if is != s.Has(seq) {
			t.Fatalf("number %d: listed is %t", seq, is)
		}
	}
}
