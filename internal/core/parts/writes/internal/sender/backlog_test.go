package sender

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A batch that is too large could never be sent, and would hold up all later ones.
func TestDeletionsOfLongKeysFitTheirBroadcast(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for first := 1; first <= wire.SharedKeyMax; first += 16 { // moves the end of the batch
		var b backlog
		add := func(_ member.Time, e *facts.Entry) bool {
			b.add(e)
			return true
		}
		store := facts.New(0, facts.Config{ID: member.NodeID{1}, Epoch: 1, Out: new(effect.Out), Broadcast: add, PayloadMax: wire.PayloadMax})
		erase := func(key string) {
			if _, err := store.EraseAnyway(0, key); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := store.Put(0, facts.Change{Key: strings.Repeat("k", first), Value: strings.Repeat("v", wire.SharedValueMax)}); err != nil {
			t.Fatal(err)
		}
		for i := range BroadcastMax / wire.SharedKeyMax {
			erase(fmt.Sprintf("%0*d", wire.SharedKeyMax, i))
		}
		entries, bytes := b.next(BatchMax)
		var content []byte
		for _, e := range entries {
			content = e.AppendWrite(content)
		}
		if size := len(content); size > BroadcastMax || bytes < BroadcastMax-WriteHead-wire.SharedKeyMax {
			t.Fatalf("after a key of %d bytes the batch has %d bytes, want a little less than %d", first, size, BroadcastMax)
		}
	}
}

func TestAValueStaysWithTheDeletionsThatFollowIt(t *testing.T) {
	r := newRig(t, slow, ms)
	r.write(1, 2*windowMin)
	if _, err := r.EraseAnyway(r.now, "former"); err != nil {
		t.Fatal(err)
	}
	r.write(1, 1)
	entries, _ := r.backlog.next(windowMin)
	equal(t, "writes in the batch", len(entries), 2)
}
