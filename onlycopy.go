package hearsay

import "context"

func (inside) AwaitOtherCopy(ctx context.Context, n *Node) (resume func(), err error) {
	return driverOf(n).AwaitOtherCopy(ctx, func() bool {
		if n.disk == nil {
			return false
		}
		kept := n.disk.retired.Apply(n.disk.dir.Kept)
		return len(kept.Names()) > 0
	})
}
