package httpapi

import (
	"context"

	"github.com/hearsay-gossip/hearsay"
)

// factReader gives endpoints the shared facts, once the agent has caught up after its start.
type factReader struct {
	node  Node
	await func(context.Context) // see [Config.AwaitFacts]
}

// facts returns the shared facts once they can be read. If ctx ends first, it returns what is known.
func (f *factReader) facts(ctx context.Context) hearsay.Facts {
	f.wait(ctx)
	return f.node.Facts("")
}

// wait returns when the shared facts can be read, or ctx ends.
func (f *factReader) wait(ctx context.Context) {
	if f.await != nil {
		f.await(ctx)
	}
}
