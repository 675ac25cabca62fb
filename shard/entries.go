package shard

import (
	"context"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// Entry is the state of a key.
type Entry[V any] struct {
	Key     string
	Value   V // zero unless Found is set
	Found   bool
	Expires time.Time // zero if it never does
}

func entryOf[V any](encoded message.Entry, value V) Entry[V] {
	e := Entry[V]{Key: encoded.Key, Value: value, Found: encoded.Found}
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

// Watch yields the present entry of a key, and then its changes, including its deletion and its expiry. It sees only writes that
// [Map.Get] would see. A reader that is slower than the writers skips to the latest entry, and always reaches that. The watch goes on by itself when
// the key's owner changes. All watchers of a key at one member share one call at the owner.
//
// If the key is unavailable or its value does not decode, Watch yields that error once, and goes on unless the loop ends. It ends without
// an error when ctx does, and with [ErrClosed] when the map closes.
func (m *Map[V]) Watch(ctx context.Context, key string) iter.Seq2[Entry[V], error] {
	return func(yield func(Entry[V], error) bool) {
		m.calls.Watch(ctx, key, func(encoded call.Tagged, err error) bool {
			e := Entry[V]{Key: key}
			if err == nil {
				e, err = m.decodeEntry(encoded.Entry)
			}
			return yield(e, m.describe("watch", err))
		})
	}
}

// All yields the entries whose keys begin with a prefix, in no particular order and in bounded memory. A key that exists throughout
// is yielded exactly once, also while keys move, and any other at most once. The entries are no snapshot of one moment.
//
// An entry whose value does not decode comes with an error that wraps [typed.ErrDecode], and the sequence goes on. Any other error,
// such as [ErrUnavailable] for one shard, ends the sequence.
func (m *Map[V]) All(ctx context.Context, prefix string) iter.Seq2[Entry[V], error] {
	return func(yield func(Entry[V], error) bool) {
		err := m.calls.All(ctx, prefix, func(encoded message.Entry) bool {
			e, err := m.decodeEntry(encoded)
			return yield(e, m.describe("list", err))
		})
		if err != nil {
			yield(Entry[V]{}, m.describe("list", err))
		}
	}
}

// Len returns the number of keys. It asks the owner of each shard, so it costs the same for any number of keys. Errors are those of [Map.Get].
func (m *Map[V]) Len(ctx context.Context) (int, error) {
	n, err := m.calls.Len(ctx)
	return n, m.describe("count", err)
}

// GetAll is [Map.Get] for several keys, whose owners it asks at once. The result has the keys that exist. If any key fails, so does GetAll.
func (m *Map[V]) GetAll(ctx context.Context, keys []string) (map[string]V, error) {
	entries, err := m.calls.GetAll(ctx, keys, message.After(m.terms.TTL))
	values := make(map[string]V, len(keys))
	for i := 0; i < len(entries) && err == nil; i++ {
		if entries[i].Found {
			values[keys[i]], err = m.values.decode(entries[i].Value)
		}
	}
	if err != nil {
		return nil, m.describe("get", err)
	}
	return values, nil
}
