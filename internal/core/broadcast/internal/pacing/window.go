package pacing

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

const (
	// queueMax is how long chunks should wait for a link. Probes wait in the same queue.
	queueMax = 250 * time.Millisecond
	// windowFirst is the window before the first ack. TCP itself takes four round trips to send it.
	windowFirst = 4 * wire.ChunkSize
	// windowMax is the largest window, which holds 32 chunks.
	windowMax = 1 << 20
)

// Window limits the bytes in flight on the stream to one peer. It has to fill a long route without building a long queue
// on a slow link. It therefore grows while acks come as quickly as they ever did, and shrinks when they show a queue,
// as in LEDBAT (RFC 6817). It always holds between 2 and 32 chunks.
type Window struct {
	bytes   int           // 0 means windowFirst
	fastest time.Duration // the shortest time to an ack; 0: there was none
}

// Size returns the window in bytes.
func (w *Window) Size() int { return cmp.Or(w.bytes, windowFirst) }

// OnAck adapts the window to the ack for some bytes, which came after the elapsed time.
func (w *Window) OnAck(elapsed time.Duration, bytes int) {
	if w.fastest == 0 || elapsed < w.fastest {
		w.fastest = elapsed
	}
	if elapsed < w.fastest+queueMax {
		w.bytes = min(w.Size()+bytes, windowMax)
	} else {
		w.bytes = max(w.Size()-bytes/2, 2*wire.ChunkSize)
	}
}
