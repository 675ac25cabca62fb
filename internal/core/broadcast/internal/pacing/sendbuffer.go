package pacing

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// SendBuffer has the messages of this node that members are waiting for. When many nodes send, only the origin of a message is sure
// to keep it, and only until its later ones take half of its window. So that half is a send buffer, as in TCP: while a
// member waits for its oldest message, it has no room for another. Every wait has a deadline.
type SendBuffer struct {
	total      uint32        // what all broadcasts of this node have taken in the window; it wraps around
	overloaded member.Time   // when a link or the room for unfinished broadcasts was last seen to be full
	messages   []owedMessage // by number
}

type owedMessage struct {
	seq     uint64
	offset  uint32
	awaited effect.Timer
}

func (b *SendBuffer) find(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(b.messages, seq, func(m owedMessage, seq uint64) int { return cmp.Compare(m.seq, seq) })
}

// Append puts a new broadcast of some size at the end of the buffer, and returns its offset.
func (b *SendBuffer) Append(size int) (offset uint32) {
	b.total += uint32(size)
	return b.total
}

// Await records that a member lacks a message, and holds the message's place for some time.
func (b *SendBuffer) Await(now member.Time, seq uint64, offset uint32, wait time.Duration) {
	i, found := b.find(seq)
	if !found {
		b.messages = slices.Insert(b.messages, i, owedMessage{seq: seq, offset: offset})
	}
	b.messages[i].awaited.Start(now, wait)
}

// Displaces reports whether size more bytes would push an awaited message out of a buffer with some capacity.
func (b *SendBuffer) Displaces(size, capacity int) bool {
	return len(b.messages) > 0 && int(b.total-b.messages[0].offset)+size >= capacity
}

// OnOverload records that a link, or the room for incomplete broadcasts, is full.
func (b *SendBuffer) OnOverload(now member.Time) { b.overloaded = now }

// OverloadedSince reports whether there was an overload at or after a time.
func (b *SendBuffer) OverloadedSince(t member.Time) bool { return b.overloaded >= t }

// Remove notes that all members have a message, or that it is no longer kept.
func (b *SendBuffer) Remove(seq uint64) {
	if i, found := b.find(seq); found {
		b.messages = slices.Delete(b.messages, i, i+1)
	}
}

// Deadline returns when the wait for the oldest message ends.
func (b *SendBuffer) Deadline() member.Time {
	if len(b.messages) == 0 {
		return member.Never
	}
	return b.messages[0].awaited.End()
}

// Tick releases the messages that are no longer awaited.
func (b *SendBuffer) Tick(now member.Time) {
	if now >= b.Deadline() {
		b.messages = slices.DeleteFunc(b.messages, func(m owedMessage) bool { return !m.awaited.Running(now) })
	}
}
