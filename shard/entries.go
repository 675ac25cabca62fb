package shard

import (
	"context"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// Entry is the state of a key.
type Entry[V any] struct {
	Key     string
	Value   V // zero unless Found is set
	Found   bool
	Expires time.Time // zero if it never does
	Version Version   // empty unless Found is set
}

func entryOf[V any](encoded message.Entry, value V) Entry[V] {
	e := Entry[V]{Key: encoded.Key, Value: value, Found: encoded.Found, Version: versionOf(encoded.Tag)}
	if encoded.Expires != 0 {
		e.Expires = time.UnixMicro(int64(encoded.Expires))
	}
	return e
}

func (m *Map[V]) decodeEntry(encoded message.Entry) (_ Entry[V], err error) {
	var value V
	if encoded.Found {
		value, err = m.values.decode(encoded.Value)
	}
	return entryOf(encoded, value), err
}

// All yields the entries whose keys begin with a prefix, in the order of the keys' bytes and in bounded memory. A key that exists throughout
// is yielded exactly once, also while keys move, and any other at most once. The entries are no snapshot of one moment.
//
// All fetches pages from each owner, and begins with small ones. Its cost thus depends on the entries that the loop reads, and not on the
// size of the map. The loop may take any time, and may call the map.
//
// An entry whose value does not decode comes with an error that wraps [typed.ErrDecode], and the sequence goes on. Any other error,
// such as [ErrUnavailable] for one shard, ends the sequence.
func (m *Map[V]) All(ctx context.Context, prefix string) iter.Seq2[Entry[V], error] {
	return m.list(ctx, prefix, "")
}

// After is [Map.All] from the first key that sorts after a given one, which need neither exist nor have the prefix. To continue a listing,
// at any member and at any later time, pass the last key that it has yielded.
func (m *Map[V]) After(ctx context.Context, prefix, key string) iter.Seq2[Entry[V], error] {
	return m.list(ctx, prefix, successorOf(key))
}

// successorOf returns where a listing begins that continues behind a key.
func successorOf(key string) string { return key[:min(len(key), KeyMax)] + "\x00" }

// list yields the entries whose keys have a prefix, and are not before a key.
func (m *Map[V]) list(ctx context.Context, prefix, from string) iter.Seq2[Entry[V], error] {
	return func(yield func(Entry[V], error) bool) {
		err := m.calls.List(ctx, prefix, from, func(encoded message.Entry) bool {
			e, err := m.decodeEntry(encoded)
			return yield(e, m.describe("list", err))
		})
		if err != nil {
			yield(Entry[V]{}, m.describe("list", err))
		}
	}
}
