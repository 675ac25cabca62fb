package door

import (
	"context"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/hinge"
)

// CountShard makes [hearsay.Node.Stats] include the numbers of a map of package shard, until ctx ends.
func CountShard(ctx context.Context, n *hearsay.Node, stats func() hearsay.ShardStats) {
	hinge.Open(n).CountShard(ctx, n, stats)
}
