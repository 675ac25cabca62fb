package shard

import (
	"context"
	"fmt"
	"iter"

	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// Len returns the number of keys. It sends one request to each owner, so it costs the same for any number of keys, except that an owner
// must count the expired keys which it has not deleted yet. Errors are those of [Map.Get].
func (m *Map[V]) Len(ctx context.Context) (int, error) {
	n, err := m.calls.Len(ctx)
	return n, m.describe("count", err)
}

// GetAll is [Map.Get] for several keys, with one request to each of their owners for each 500 KiB of values. The result has the keys that
// exist. If any key fails, so does GetAll.
func (m *Map[V]) GetAll(ctx context.Context, keys []string) (map[string]V, error) {
	entries, err := m.calls.GetAll(ctx, keys, m.terms.ofLoads())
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

// PutAll is [Map.Put] for any number of keys, in bounded memory. Many keys share each request and each sync of the disks. It writes
// the keys while it reads the sequence, so that may be slow or endless. Of two equal keys, the later one wins.
//
// PutAll is no transaction: readers see the keys one by one, in any order. It stops at the first error, which is one of Put. If any key
// may have been written until then, the error wraps [ErrUncertain], and the call can be repeated.
func (m *Map[V]) PutAll(ctx context.Context, values iter.Seq2[string, V]) error {
	_, err := m.writeAll(ctx, func(w *call.Writer, expiry message.Expiry) error {
		for key, value := range values {
			encoded, err := m.values.encode(value)
			if err == nil {
				err = w.Put(key, encoded, expiry)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return m.describe("put", err)
}

// writeAll has a function add writes to batches, and returns how many have succeeded. The function gets the expiry of the map's terms.
func (m *Map[V]) writeAll(ctx context.Context, add func(*call.Writer, message.Expiry) error) (written int, err error) {
	expiry, err := m.terms.expiry()
	if err != nil {
		return 0, err
	}
	w := m.calls.NewWriter(ctx)
	defer func() { written, err = w.Close(err) }()
	return 0, add(w, expiry)
}

// DeleteAll removes the keys that begin with a prefix, and returns their number. It removes each key that exists throughout the call,
// but may leave those that are written meanwhile. If keys move or an owner crashes meanwhile, the number may be inexact. In a cache, DeleteAll also discards the
// loads of such keys that have begun before it.
//
// An empty prefix is more likely a mistake, and gives [ErrOptions]; use [Map.Clear]. The other errors are those of [Map.Delete], and wrap
// [ErrUncertain] if any key may have been removed. In a cache, it fails with [hearsay.ErrTooOld] while an owner runs release 0.12.
func (m *Map[V]) DeleteAll(ctx context.Context, prefix string) (int, error) {
	if prefix == "" {
		return 0, m.describe("delete", fmt.Errorf("%w: the prefix is empty; Clear removes all keys", ErrOptions))
	}
	n, err := m.calls.DeleteAll(ctx, prefix)
	return n, m.describe("delete", err)
}

// Clear is [Map.DeleteAll] for all keys.
func (m *Map[V]) Clear(ctx context.Context) error {
	_, err := m.calls.DeleteAll(ctx, "")
	return m.describe("clear", err)
}
