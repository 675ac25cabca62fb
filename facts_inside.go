package hearsay

import (
	"context"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/kv"
)

// FactsOf is [Node.Facts] for a simulated node.
func (inside) FactsOf(r kv.Replica, prefix string) Facts { return factsOf(r, prefix) }

// FactsAfter returns the facts of s that come after a key, in the order of their keys.
func (inside) FactsAfter(s FactSnapshot, key string) iter.Seq[Fact] { return factsAfter(s, key) }

// NextBelow is [Facts.Next] for the keys that begin with start. A key followed by the byte 0 selects only that key.
func (inside) NextBelow(ctx context.Context, f Facts, after FactSnapshot, start string) (FactSnapshot, bool) {
	return nextBelow(ctx, f, after, start)
}

// DeleteOlder deletes those of some keys whose values were written before a time, and returns their number.
func (inside) DeleteOlder(ctx context.Context, f Facts, keys []string, before time.Time) (int, error) {
	return f.eraseAll(ctx, keys, before.UnixMilli())
}

// WithDisk returns facts whose writes wait for a disk, which must be comparable.
func (inside) WithDisk(f Facts, d kv.Disk) Facts {
	f.disk = d
	return f
}
