package writes

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/writes/internal/sender"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// head is the encoded beginning that all broadcasts of one topic share. The writes follow it as the payload.
type head []byte

func newHead(c wire.Content) head { return c.Append(nil) }

// begin returns a new content with room for a write that has size bytes of key, value and signature.
func (h head) begin(size int) []byte {
	return append(make([]byte, 0, len(h)+sender.WriteHead+size), h...)
}

// batch is writes of this node that wait to be broadcast together. They are encoded right into the
// content that is kept and sent.
type batch struct {
	head    head
	content []byte // with the writes as its payload; nil if there are none
	pacer   sender.Pacer
}

const (
	// PublishBurst is how many writes of a burst are broadcast one by one, before later writes share batches.
	PublishBurst    = sender.PacerBurst
	publishPauseMax = time.Second
	// memberPause is what each member adds to the pause on an idle link. Every member gets a copy of a batch and
	// acknowledges it, so a writer's small batches cause about 2,000 datagrams per second at most.
	memberPause = time.Millisecond
)

// size returns how many bytes the writes take.
func (b *batch) size() int { return max(len(b.content)-len(b.head), 0) }

// full reports whether the batch takes no more values.
func (b *batch) full() bool { return b.size() >= sender.BatchMax }

// begun returns the content, to which the caller appends a write with size bytes of key, value and
// signature.
func (b *batch) begun(size int) []byte {
	if b.content == nil {
		return b.head.begin(size)
	}
	return b.content
}

// due returns when the pace allows to publish the batch; never if it is empty.
func (b *batch) due() member.Time {
	if b.content == nil {
		return member.Never
	}
	return b.pacer.Due()
}

// publish broadcasts the batch. It reports false if there is no room for it until members have
// received earlier broadcasts. The batch then waits. Otherwise the caller empties it.
func (b *batch) publish(now member.Time, to *broadcast.Machine, pause time.Duration) (seq uint64, ok bool) {
	seq, _, err := to.PublishContent(now, b.content, b.size())
	b.pacer.OnAttempt(now, pause)
	return seq, err == nil
}

// pause returns the pause between two batches: the time that acks may take. So a steady writer follows what
// the network carries, and sends fewer and larger batches when a queue builds up.
func (w *Broadcaster) pause() time.Duration {
	return min(max(w.control.Overall().Timeout(), sender.PauseMin), publishPauseMax)
}

// sharedPause returns the pause between two batches of KV writes. Clients wait for these writes, and the full pause would
// cost them a second round trip. It therefore applies only if there are signs of a queue, or if the cluster is large.
func (w *Broadcaster) sharedPause(now member.Time) time.Duration {
	if w.control.State(now) >= congestion.Delayed || !w.control.Unqueued(now) {
		return w.pause()
	}
	return min(max(time.Duration(w.swim.Live())*memberPause, sender.PauseMin), w.pause())
}
