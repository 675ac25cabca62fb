package core

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/wire"
)

// No buffer keeps the size of the largest write.
func TestALargeWriteLeavesNoMemoryBehind(t *testing.T) {
	m := newMachine(t, 0)
	now := Time(0)
	writeAndErase := func(size int) {
		for _, in := range []Input{
			&Write{Change: facts.Change{Key: "k", Value: strings.Repeat("v", size)}}, &Erase{Key: "k"},
			&Put{Key: "k", Value: make([]byte, min(size, wire.ValueMax))}, &Delete{Key: "k"},
		} {
			m.Step(now, in)
		}
		for end := now.Add(time.Minute); now < end; now = max(now, m.Deadline()) {
			m.Step(now, Tick{})
		}
	}
	writeAndErase(1)
	before := heap.Held()
	for _, size := range []int{100 << 10, 500 << 10} {
		writeAndErase(size)
		if grown := int64(heap.Held()) - int64(before); grown > 32<<10 {
			t.Errorf("a minute after a write of %d bytes, %d bytes more are held than before", size, grown)
		}
	}
	runtime.KeepAlive(m)
}

// A batch that is too large could never be sent, and would hold up all later ones.
func TestDeletionsOfLongKeysFitTheirBroadcast(t *testing.T) {
	testsize.Slow(t)
	for first := 1; first <= wire.SharedKeyMax; first += 16 { // moves the end of the batch
		m := newMachine(t, 0)
		m.writes.late, m.writes.sharedBatch.paced = true, Time(time.Hour)
		m.Step(0, &Erase{Key: strings.Repeat("k", first), Anyway: true})
		for i := range broadcastMax / wire.SharedKeyMax {
			m.Step(0, &Erase{Key: fmt.Sprintf("%0*d", wire.SharedKeyMax, i), Anyway: true})
		}
		if size := m.writes.sharedBatch.size(); size > broadcastMax || size < broadcastMax-writeHead-wire.SharedKeyMax {
			t.Fatalf("after a key of %d bytes the batch has %d bytes, want a little less than %d", first, size, broadcastMax)
		}
	}
}
