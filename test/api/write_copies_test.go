package api

import (
	"strings"
	"testing"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
)

// What an application writes is copied into what the node keeps, and nowhere else on the way there: a
// message and metadata once, and a shared fact twice, since it is stored and broadcast.
func TestANodeCopiesAWriteOnlyToKeepIt(t *testing.T) {
	n := loopback(t, 0)
	payload := make([]byte, 512<<10)
	value := strings.Repeat("v", len(payload))
	for _, c := range []struct {
		name         string
		size, copies int
		write        func() error
	}{
		{"message", len(payload), 1, func() error {
			_, err := n.Broadcast(t.Context(), Message{Topic: "t", Payload: payload})
			return err
		}},
		{"fact", len(value), 2, func() error {
			_, err := n.Facts("").Put(t.Context(), "k", value)
			return err
		}},
		{"metadata", 64 << 10, 1, func() error {
			payload[0]++ // the same value again would do nothing
			return n.Meta().Set(t.Context(), "k", payload[:64<<10])
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if err := c.write(); err != nil { // buffers grow
				t.Fatal(err)
			}
			got := int(heap.Allocated(func() {
				if err := c.write(); err != nil {
					t.Fatal(err)
				}
			}))
			if limit := c.size*c.copies + c.size/2; got < c.size || got > limit {
				t.Errorf("%d bytes allocated for a write of %d, want at most %d", got, c.size, limit)
			}
		})
	}
}
