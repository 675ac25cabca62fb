package door

import (
	"context"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/hinge"
)

// AddShard tells a node of a map of package shard, which is open until ctx ends. [hearsay.Node.Stats] then includes its
// numbers, and [hearsay.Node.Leave] closes it.
func AddShard(ctx context.Context, n *hearsay.Node, stats func() hearsay.ShardStats, closeMap func(context.Context) error) {
	hinge.Open(n).AddShard(ctx, n, stats, closeMap)
}
