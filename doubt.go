package hearsay

import (
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/node/driver"
)

var (
	errUnfound = errors.New(`waiting for a running cluster that may have yet to find this node ` +
		`(this wait ends 15s after the start of the first new node, or 30s on a WAN; if the cluster is really new, Node.Bootstrap ends it now)`)
	errUnmet = errors.New(`waiting for the peers of the last run, of which at least half are missing ` +
		`(this wait ends when they return; if they are gone for good, use Node.Retire or Node.Bootstrap)`)
)

// MayLackMembers returns why a ready node may lack a part of its cluster, or nil. It is for data that only some
// members hold, and that must therefore not be taken for empty.
//
// A node that has started without data may be a restarted seed. If it has no seeds, it is ready at once, and only time tells
// whether a cluster is looking for it. That time ends when the wait of new nodes with seeds does, so the two never add up.
// Nodes on a loopback address do not wait, so that first steps stay quick.
func (inside) MayLackMembers(n *Node) (why error) {
	knowsItsCluster := n.disk != nil && n.disk.dir.Kept.KnowsItsCluster()
	switch {
	case n.bootstrapped.Load():
		return nil
	case len(n.Freshness().Unmet) > 0:
		return errUnmet
	case knowsItsCluster, n.Self().Addr.Addr().IsLoopback():
		return nil
	}
	driverOf(n).Read(func(l *driver.Loop) {
		if time.Duration(l.Now()) < l.Machine.FoundAfter() {
			why = errUnfound
		}
	})
	return why
}
