package core

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
	"github.com/hearsay-gossip/hearsay/internal/wire"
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

// The second write begins a backlog behind a batch that is already overdue.
func TestOneTickDoesAllThatIsDueForANewBacklog(t *testing.T) {
	m := crowd(t)
	now := m.swimDeadline
	for _, size := range []int{512 << 10, 2000} {
		m.Step(now, &Write{Change: facts.Change{Key: "k", Value: strings.Repeat("v", size)}})
		m.Step(now, Tick{})
		if m.Deadline() <= now {
			t.Fatalf("after a write of %d bytes and a tick at %v, the deadline is %v", size, now, m.Deadline())
		}
		now = now.Add(time.Second)
	}
}
