package writes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// unwatched is a node at which nobody follows the writes.
type unwatched struct{ Node }

func (unwatched) OnWrite(member.Time, uint64, int, bool) {}

// A batch that is too large could never be sent, and would hold up all later ones.
func TestDeletionsOfLongKeysFitTheirBroadcast(t *testing.T) {
	testsize.Slow(t)
	for first := 1; first <= wire.SharedKeyMax; first += 16 { // moves the end of the batch
		w := &Broadcaster{node: unwatched{}, sharedBatch: newBatch(wire.Content{Topic: []byte(Topic)}), late: true}
		w.sharedBatch.paced = member.Time(time.Hour)
		store := facts.New(0, facts.Config{ID: member.NodeID{1}, Epoch: 1, Out: new(effect.Out), Broadcast: w.AddShared, PayloadMax: wire.PayloadMax})
		erase := func(key string) {
			if _, err := store.EraseAnyway(0, key); err != nil {
				t.Fatal(err)
			}
		}
		erase(strings.Repeat("k", first))
		for i := range broadcastMax / wire.SharedKeyMax {
			erase(fmt.Sprintf("%0*d", wire.SharedKeyMax, i))
		}
		if size := w.sharedBatch.size(); size > broadcastMax || size < broadcastMax-writeHead-wire.SharedKeyMax {
			t.Fatalf("after a key of %d bytes the batch has %d bytes, want a little less than %d", first, size, broadcastMax)
		}
	}
}
