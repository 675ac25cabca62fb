package door

import (
	"context"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/internal/frontend/request"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
)

// ShardFacts returns the part of the KV store that belongs to package shard.
func ShardFacts(n *hearsay.Node) hearsay.Facts {
	return Inside.With(n.Facts(""), kv.Options{Namespace: sharding.Namespace})
}

// WithoutDebt returns a context for a handler of requests that carry no data of the program, and whose callers do without an answer.
// A node that leaves neither waits for its replies nor reports them as lost.
func WithoutDebt(ctx context.Context) context.Context { return request.WithoutDebt(ctx) }
