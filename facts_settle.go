package hearsay

import (
	"context"

	"github.com/hearsay-gossip/hearsay/internal/kv"
	"github.com/hearsay-gossip/hearsay/internal/settle"
)

// settler is a [kv.Replica] that can wait for readers and disks at once. Real nodes are.
type settler interface {
	Settling(goal settle.Goal) (kv.Replica, settle.Wait)
}

// Settling returns the wait for all writes that the node has made by the time of its call, and a variant of f whose
// write begins that wait in its own turn of the node. That saves a turn, and a datagram. Other replicas than those of
// real nodes wait only for readers.
func (inside) Settling(f Facts, goal settle.Goal) (_ Facts, wait settle.Wait) {
	if r, isReal := f.replica.(settler); isReal {
		f.replica, wait = r.Settling(goal)
		return f, wait
	}
	return f, func(ctx context.Context) (r settle.Result) {
		var lacking []Member
		lacking, r.Err = f.Confirm(ctx)
		for i := range lacking {
			r.Lacking = append(r.Lacking, lacking[i].Name)
		}
		return r
	}
}
