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

// A batch that is too large could never be sent, and would hold up all later ones.
func TestDeletionsOfLongKeysFitTheirBroadcast(t *testing.T) {
	testsize.Slow(t)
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
		for i := range broadcastMax / wire.SharedKeyMax {
			erase(fmt.Sprintf("%0*d", wire.SharedKeyMax, i))
		}
		entries, bytes := b.next(batchMax)
		var content []byte
		for _, e := range entries {
			content = e.AppendWrite(content)
		}
		if size := len(content); size > broadcastMax || bytes < broadcastMax-writeHead-wire.SharedKeyMax {
			t.Fatalf("after a key of %d bytes the batch has %d bytes, want a little less than %d", first, size, broadcastMax)
		}
	}
}

func TestOnlyABacklogOfSeveralBatchesWaitsForADrain(t *testing.T) {
	var s shared
	add := func(_ member.Time, e *facts.Entry) bool {
		s.backlog.add(e)
		return true
	}
	store := facts.New(0, facts.Config{ID: member.NodeID{1}, Epoch: 1, Out: new(effect.Out), Broadcast: add, PayloadMax: wire.PayloadMax})
	s.window.trip.doubt(0, 0)
	for i, want := range []bool{false, true} {
		if _, err := store.Put(0, facts.Change{Key: "k", Value: strings.Repeat("v", windowFirst+i)}); err != nil {
			t.Fatal(err)
		}
		if got := s.drains(member.Time(drainEvery)); got != want {
			t.Errorf("with %d values, drains = %v, want %v", i+1, got, want)
		}
	}
}

func TestOnlyALateAckEndsAFlightWithoutAReceipt(t *testing.T) {
	for took, want := range map[time.Duration]int{time.Second: 1, writesWindow: 0} {
		s := shared{window: window{wall: func(member.Time) int64 { return 0 }}}
		s.window.onSent(0, flight{broadcast: 1, bytes: windowFirst})
		s.onAck(member.Time(took), 1, false)
		s.window.tick(member.Time(took + lateGrace))
		if got := len(s.window.flights); got != want {
			t.Errorf("after an ack that took %v, %d flights are left, want %d", took, got, want)
		}
	}
}
