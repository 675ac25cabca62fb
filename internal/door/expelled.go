package door

import (
	"context"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/hinge"
	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/member"
)

// SetExpelled makes a node exchange nothing with some others, whatever keys they have. It replaces the earlier list.
func SetExpelled(n *hearsay.Node, ids []member.NodeID) { hinge.Open(n).SetExpelled(n, ids) }

// WithExpelled returns a context for the start of a node, which then has that list before it joins.
func WithExpelled(ctx context.Context, ids []member.NodeID) context.Context {
	return driver.WithExpelled(ctx, ids)
}

// TakeKeyProofs returns the ring keys that the nodes of that list have proven since the last call.
func TakeKeyProofs(n *hearsay.Node) []driver.KeyProof { return hinge.Open(n).TakeKeyProofs(n) }
