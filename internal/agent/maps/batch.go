package maps

import (
	"context"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

// The sizes of values are unknown until they are read. So [Map.ReadAll] first asks for as many keys as fit into partBytes with the
// largest values, and then for as many as fit with the largest that it has seen.
const (
	partBytes = 4 << 20
	// partKeysMax bounds a part to 32 MiB if its values are much larger than the earlier ones.
	partKeysMax = 128
)

// ReadAll yields the entries of those keys that exist, in the order of the slice and in bounded memory. An error ends the sequence.
func (m Map) ReadAll(ctx context.Context, keys []string) iter.Seq2[shard.Entry[[]byte], error] {
	return func(yield func(shard.Entry[[]byte], error) bool) {
		size, largest := partBytes/shard.ValueMax, 1
		for rest := keys; len(rest) > 0; {
			part := rest[:min(size, len(rest))]
			entries, err := inside.Entries(ctx, m.Map, part)
			if err != nil {
				yield(shard.Entry[[]byte]{}, err)
				return
			}
			for _, e := range entries {
				if e.Found && !yield(e, nil) {
					return
				}
				largest = max(largest, len(e.Value))
			}
			rest, size = rest[len(part):], min(partBytes/largest, partKeysMax)
		}
	}
}

// AllBare is [shard.Map.All] for entries without their values, which stay at the owners.
func (m Map) AllBare(ctx context.Context, prefix string) iter.Seq2[shard.Entry[[]byte], error] {
	return inside.AllBare(ctx, m.Map, prefix)
}

// AfterBare is the same for [shard.Map.After].
func (m Map) AfterBare(ctx context.Context, prefix, key string) iter.Seq2[shard.Entry[[]byte], error] {
	return inside.AfterBare(ctx, m.Map, prefix, key)
}

// WatchBare is [shard.Map.WatchAll] for entries without their values.
func (m Map) WatchBare(ctx context.Context, prefix string) iter.Seq2[shard.Change[[]byte], error] {
	return inside.WatchBare(ctx, m.Map, prefix)
}

// WriteAll writes entries in batches, and returns their number. It skips those that have expired. The TTL is for those without an expiry,
// and 0 means that of the map, except that an entry with a version then stays permanent. If the sequence has an error, the earlier
// entries are written, and no later one.
func (m Map) WriteAll(ctx context.Context, entries iter.Seq2[shard.Entry[[]byte], error], ttl time.Duration) (written int, _ error) {
	return inside.PutEntries(ctx, m.On(shard.Terms{TTL: ttl}), entries)
}
