package view

import (
	"context"
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// Confirm waits until readers at all other members see the writes that the node has made so far, under any prefix,
// and also those of counters, sets and registers. It does not wait for disks.
//
// It returns the members that are alive or suspect and not known to have them; nil if there are none. The wait ends
// after a second, or up to ten on slow links and behind a backlog of writes. A member that is suspect or has missed a wait
// is not waited for until it has caught up. Members that the node lists as dead do not count, so see the node's
// Freshness for whether it may be cut off.
//
// Errors: [ErrClosed], and that of the context. The writes may still reach the others.
func (f Facts) Confirm(ctx context.Context) (lacking []Member, err error) {
	if r, hasPeers := f.replica.(confirmer); hasPeers {
		if lacking, err = r.Confirm(ctx); err != nil {
			return nil, fmt.Errorf("confirm writes: %w", err)
		}
	}
	return lacking, nil
}

// confirmer is a [Replica] that steps its machine with a [core.Confirm], and waits until that is done.
type confirmer interface {
	Confirm(ctx context.Context) (lacking []Member, err error)
}

// Confirm returns the input that begins a wait, at whose end then is called with the members that are lacking.
func (l Lens) Confirm(then func(lacking []Member)) *core.Confirm {
	w := new(core.Confirm)
	w.Then = func() {
		var lacking []Member
		for _, id := range w.Lacking {
			m, _ := l.Lookup(id) // it is live
			lacking = append(lacking, m)
		}
		then(lacking)
	}
	return w
}
