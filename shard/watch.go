package shard

import (
	"context"
	"iter"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// Watch yields the present entry of a key, and then its changes, including its deletion and its expiry. It sees only writes that
// [Map.Get] would see. A reader that is slower than the writers skips to the latest entry, and always reaches that. The watch goes on by itself when
// the key's owner changes. All watchers of a key at one member share one call at the owner.
//
// If the key is unavailable or its value does not decode, Watch yields that error once, and goes on unless the loop ends. It ends without
// an error when ctx does, and with [ErrClosed] when the map closes.
func (m *Map[V]) Watch(ctx context.Context, key string) iter.Seq2[Entry[V], error] {
	return func(yield func(Entry[V], error) bool) {
		m.calls.Watch(ctx, key, func(encoded message.Entry, err error) bool {
			e := Entry[V]{Key: key}
			if err == nil {
				e, err = m.decodeEntry(encoded)
			}
			return yield(e, m.describe("watch", err))
		})
	}
}
