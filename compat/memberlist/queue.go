package memberlist

import (
	"cmp"
	"slices"
	"sync"
)

// Broadcast is a message for all members.
type Broadcast interface {
	// Invalidates reports whether this message makes an older one in the queue pointless.
	Invalidates(b Broadcast) bool
	// Message returns the bytes.
	Message() []byte
	// Finished is called once, when the message leaves the queue: it was sent often
	// enough, invalidated or discarded.
	Finished()
}

// NamedBroadcast is a [Broadcast] that takes the place of an earlier one of its name.
// Invalidates is not called.
type NamedBroadcast interface {
	Broadcast
	Name() string
}

// UniqueBroadcast is a [Broadcast] that invalidates nothing, so that the queue need not be
// searched. Invalidates is not called.
type UniqueBroadcast interface {
	Broadcast
	UniqueBroadcast()
}

// TransmitLimitedQueue is a queue of messages for Delegate.GetBroadcasts. It returns each message
// several times. Messages that were returned least often come first, and among them the longest.
// Set its fields before its first use. Its methods are safe for concurrent use.
type TransmitLimitedQueue struct {
	// NumNodes returns the number of members.
	NumNodes func() int
	// RetransmitMult times the logarithm of NumNodes is how often a message is returned.
	RetransmitMult int

	mu    sync.Mutex
	last  uint64 // number of the latest message
	items []*queued
	named map[string]*queued
}

// queued is a message that waits.
type queued struct {
	broadcast Broadcast
	message   []byte
	name      string
	isNamed   bool
	unique    bool
	number    uint64 // of its arrival
	transmits int
}

// before is the order of the queue.
func before(a, b *queued) int {
	return cmp.Or(
		cmp.Compare(a.transmits, b.transmits),
		cmp.Compare(len(b.message), len(a.message)),
		cmp.Compare(b.number, a.number),
	)
}

// QueueBroadcast adds a message.
func (q *TransmitLimitedQueue) QueueBroadcast(b Broadcast) {
	item := &queued{broadcast: b, message: b.Message()}
	if named, ok := b.(NamedBroadcast); ok {
		item.name, item.isNamed = named.Name(), true
	}
	_, item.unique = b.(UniqueBroadcast)

	announceQueued(item.message)
	q.mu.Lock()
	gone := q.replacedBy(item)
	q.last++
	item.number = q.last
	q.insert(item)
	q.mu.Unlock()
	finish(gone)
	wakeGossipers()
}

// replacedBy removes the messages that a new one makes pointless.
func (q *TransmitLimitedQueue) replacedBy(item *queued) (gone []*queued) {
	switch {
	case item.isNamed:
		if old := q.named[item.name]; old != nil {
			gone = append(gone, old)
		}
	case !item.unique:
		for _, old := range q.items {
			if !old.isNamed && !old.unique && item.broadcast.Invalidates(old.broadcast) {
				gone = append(gone, old)
			}
		}
	}
	for _, old := range gone {
		q.remove(old)
	}
	return gone
}

func (q *TransmitLimitedQueue) insert(item *queued) {
	at, _ := slices.BinarySearchFunc(q.items, item, before)
	q.items = slices.Insert(q.items, at, item)
	if item.isNamed {
		if q.named == nil {
			q.named = make(map[string]*queued)
		}
		q.named[item.name] = item
	}
}

func (q *TransmitLimitedQueue) remove(item *queued) {
	if at, found := slices.BinarySearchFunc(q.items, item, before); found {
		q.items = slices.Delete(q.items, at, at+1)
	}
	q.forget(item)
}

func (q *TransmitLimitedQueue) forget(item *queued) {
	if item.isNamed && q.named[item.name] == item {
		delete(q.named, item.name)
	}
}

// finish tells the owners of messages that these have left the queue.
func finish(gone []*queued) {
	for _, item := range gone {
		item.broadcast.Finished()
	}
}

// GetBroadcasts returns messages that take no more than limit bytes with overhead bytes
// for each.
func (q *TransmitLimitedQueue) GetBroadcasts(overhead, limit int) [][]byte {
	if q.NumQueued() == 0 {
		return nil
	}
	most := legacyTransmits(q.RetransmitMult, q.NumNodes())

	q.mu.Lock()
	var messages [][]byte
	var gone []*queued
	for _, item := range q.pick(overhead, limit) {
		messages = append(messages, item.message)
		if item.transmits++; item.transmits >= most {
			q.forget(item)
			gone = append(gone, item)
		} else {
			q.insert(item)
		}
	}
	q.mu.Unlock()
	finish(gone)
	return messages
}

// pick takes messages out of the queue, in its order, as long as they fit.
func (q *TransmitLimitedQueue) pick(overhead, limit int) (picked []*queued) {
	q.items = slices.DeleteFunc(q.items, func(item *queued) bool {
		free := limit - overhead
		fits := free > 0 && len(item.message) <= free
		if fits {
			picked = append(picked, item)
			limit -= overhead + len(item.message)
		}
		return fits
	})
	return picked
}

// NumQueued returns how many messages are in the queue.
func (q *TransmitLimitedQueue) NumQueued() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.items)
}

// Prune discards those last in the order of the queue, until maxRetain are left.
func (q *TransmitLimitedQueue) Prune(maxRetain int) {
	q.mu.Lock()
	keep := min(max(maxRetain, 0), len(q.items))
	gone := slices.Clone(q.items[keep:])
	clear(q.items[keep:])
	q.items = q.items[:keep]
	for _, item := range gone {
		q.forget(item)
	}
	q.mu.Unlock()
	finish(gone)
}

// Reset discards all messages.
func (q *TransmitLimitedQueue) Reset() { q.Prune(0) }
