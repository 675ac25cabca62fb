package hearsay

import (
	"context"

	"github.com/hearsay-gossip/hearsay/internal/factread"
)

func init() { factread.AwaitInput = awaitInput }

// awaitInput is [factread.AwaitInput].
func awaitInput(ctx context.Context, node any) {
	if n, isReal := node.(interface{ awaitInput(context.Context) }); isReal { // also a type that embeds a Node
		n.awaitInput(ctx)
	}
}

func (n *Node) awaitInput(ctx context.Context) { n.driver.AwaitInput(ctx) }
