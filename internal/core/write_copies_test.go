package core

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// A node allocates memory for what it keeps of a write, and for nothing else: a message is kept to be
// repeated, metadata is stored, and a shared fact is both.
func TestAWriteIsCopiedOnlyToBeKept(t *testing.T) {
	message := func(_ byte, size int) Input { return &Publish{Topic: "t", Payload: make([]byte, size)} }
	fact := func(fill byte, size int) Input {
		return &Write{Change: facts.Change{Key: "k", Value: strings.Repeat(string(fill), size)}}
	}
	metadata := func(fill byte, size int) Input { return &Put{Key: "k", Value: bytes.Repeat([]byte{fill}, size)} }
	for _, c := range []struct {
		name   string
		input  func(fill byte, size int) Input
		size   int
		copies int // that each node keeps
	}{
		{"small message", message, 64, 1},
		{"large message", message, 1 << 20, 1},
		{"small fact", fact, 64, 2},
		{"large fact", fact, wire.SharedValueMax, 2},
		{"small metadata", metadata, 64, 2}, // it is broadcast, and a large value is fetched
		{"large metadata", metadata, wire.ValueMax, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			const writes = 4
			all := newThrong(t, 4)
			write := func(fill byte) {
				all.step(all.machines[0], c.input(fill, c.size))
				all.settle(time.Second)
			}
			write('a') // buffers grow
			all.allocated = make(map[*Machine]uint64)
			for i := range byte(writes) {
				write('b' + i)
			}
			// Half a copy is for the sizes in which memory is allocated, and 2 KiB for what every write needs.
			limit := c.size*c.copies + c.size/2 + 2<<10
			for i, m := range all.machines {
				got := int(all.allocated[m] / writes)
				if got < c.size || got > limit {
					t.Errorf("node %d allocates %d bytes for a write of %d, want at most %d", i, got, c.size, limit)
				}
				t.Logf("node %d: %d bytes", i, got)
			}
		})
	}
}
