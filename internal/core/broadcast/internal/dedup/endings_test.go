package dedup

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestFullEndingsDropTheEarliestEpochWithoutTakingItForNews(t *testing.T) {
	var es Endings
	for i := range EndingsMax + 1 {
		es.Add(Ending{Life: Life{Epoch: member.Epoch(i + 1)}, Last: 7})
	}
	if es.Len() != EndingsMax || es.At(0).Epoch != 2 {
		t.Fatalf("%d endings, from epoch %d", es.Len(), es.At(0).Epoch)
	}
	if !es.Covers(&wire.HeardEntry{Epoch: 1, Floor: 7, Base: 7}) {
		t.Fatal("the dropped epoch is news")
	}
	if es.Covers(&wire.HeardEntry{Epoch: 2, Base: 8}) {
		t.Fatal("a higher number is no news")
	}
}
