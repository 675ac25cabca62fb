package writes

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// batch is writes of this node that wait to be broadcast together. They are encoded right into the
// content that is kept and sent.
type batch struct {
	head    []byte // what the content begins with, before its payload
	content []byte // with the writes as its payload; nil if there are none
	// paced is the earliest time at which the next batch is due. Each attempt to publish moves it
	// forward by a pause, starting from at most PublishBurst pauses in the past. It never starts from
	// the future, since batches that went out before they were due must not delay later ones.
	paced member.Time
}

const (
	// publishPause is the least pause between two batches while earlier ones are under way; see pause.
	// PublishBurst is by how many pauses a node may run ahead of that pace. So the first 20 writes of a
	// burst are broadcast one by one, and later ones share batches. An application that waits
	// until each write has arrived is never held up.
	publishPause    = 5 * time.Millisecond
	publishPauseMax = time.Second
	PublishBurst    = 20
	// batchMax is the size at which a batch takes no more values.
	batchMax = 128 << 10
	// writeHead is the most that an encoded write takes beside its key, value and signature.
	writeHead = 72
	// broadcastMax is the largest payload of one broadcast: a full batch, the largest value, and
	// the deletions that go with it.
	broadcastMax = batchMax + wire.SharedValueMax + deletionsMax
	deletionsMax = 64 << 10
)

// newBatch returns an empty batch, whose broadcasts begin as the given content does.
func newBatch(c wire.Content) batch { return batch{head: c.Append(nil)} }

// size returns how many bytes the writes take.
func (b *batch) size() int { return max(len(b.content)-len(b.head), 0) }

// full reports whether the batch takes no more values.
func (b *batch) full() bool { return b.size() >= batchMax }

// begun returns the content, to which the caller appends a write with size bytes of key, value and
// signature.
func (b *batch) begun(size int) []byte {
	if b.content == nil {
		return append(make([]byte, 0, len(b.head)+writeHead+size), b.head...)
	}
	return b.content
}

// due returns when the pace allows to publish the batch; never if it is empty.
func (b *batch) due() member.Time {
	if b.content == nil {
		return member.Never
	}
	return b.paced
}

// publish broadcasts the batch. It reports false if there is no room for it until members have
// received earlier broadcasts. The batch then waits.
func (b *batch) publish(now member.Time, to *broadcast.Machine, pause time.Duration) (seq uint64, ok bool) {
	seq, _, err := to.PublishContent(now, b.content, b.size())
	b.paced = min(max(b.paced, now.Add(-PublishBurst*pause)), now).Add(pause)
	if err == nil {
		b.content = nil
	}
	return seq, err == nil
}

// pause returns the pause between two batches: the time that acks may take. So a steady writer follows what
// the network carries, and sends fewer and larger batches when a queue builds up.
func (w *Broadcaster) pause() time.Duration {
	return min(max(w.control.Overall().Timeout(), publishPause), publishPauseMax)
}
