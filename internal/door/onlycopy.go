package door

import (
	"context"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/hinge"
)

// AwaitOtherCopy waits until a node can leave for good without taking the only copy of a write or a message with it. The context
// must have a deadline. If the error is [hearsay.ErrUndelivered], the node runs on as before. After a success, it refuses
// new writes and messages until resume is called.
func AwaitOtherCopy(ctx context.Context, n *hearsay.Node) (resume func(), err error) {
	return hinge.Open(n).AwaitOtherCopy(ctx, n)
}
