package writes

import (
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// AddShared adds a write of a shared fact to the batch, which the next Publish publishes if it is due. So
// writes that are made together arrive together. It reports false if the batch is full. A
// deletion goes into the batch exactly if the value before it did: a register deletes its former
// value right after it has written the new one, and both must arrive together.
func (w *Broadcaster) AddShared(now member.Time, e *facts.Entry) bool {
	if !e.Deleted() {
		if w.sharedBatch.full() {
			w.publishShared(now)
		}
		w.full = w.sharedBatch.full()
	}
	size := len(e.Key()) + len(e.Value())
	fits := !w.full && w.sharedBatch.size()+writeHead+size <= broadcastMax
	w.node.OnWrite(now, e.Dot().Seq, writeHead+size, fits)
	if fits {
		w.sharedBatch.content = e.AppendWrite(w.sharedBatch.begun(size))
	}
	return fits
}

// publishShared publishes the writes of shared facts that wait, if that is due.
func (w *Broadcaster) publishShared(now member.Time) {
	if now < w.sharedDue() {
		return
	}
	seq, ok := w.sharedBatch.publish(now, w.broadcasts, w.pause())
	w.late = !ok
	if ok {
		w.full = false
		w.node.OnPublished(now, seq)
	}
}

// sharedDue returns when to publish writes of shared facts: at once if the batch is full. The pace applies
// only while an earlier write is under way.
func (w *Broadcaster) sharedDue() member.Time {
	due := w.sharedBatch.due()
	if due == member.Never || w.late {
		return due
	}
	if w.sharedBatch.full() {
		return 0
	}
	if !w.node.UnderWay() {
		due = 0
	}
	return max(due, w.node.HeldUntil())
}
