package check

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/sorted"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// whole is the store of shared facts inside a simulated node, as a [Replica].
type whole struct {
	*core.Machine
	cluster *sim.Cluster
	node    int
}

// ReplicaOf returns the shared facts of a node that runs, for [Shared].
func ReplicaOf(cluster *sim.Cluster, node int) Replica {
	return whole{cluster.Machine(node), cluster, node}
}

func (w whole) Lookup(key string) *facts.Entry { return w.Shared(key) }

func (w whole) Snapshot() sorted.View[*facts.Entry] { return w.SharedSnapshot() }

func (w whole) Has(d wire.Dot) bool { return w.SharedHas(d) }

// Wall implements [Replica]: the clock by which the node dates shared facts.
func (w whole) Wall() uint64 {
	return uint64(time.Duration(w.Machine.Wall(member.Time(w.cluster.Clock(w.node)))).Milliseconds())
}

func (w whole) Self() facts.Member {
	return facts.Member{ID: w.cluster.ID(w.node), Epoch: w.Member(0).Claim.Epoch}
}

func (w whole) Counts(l facts.Member) bool {
	v, known := w.Machine.Lookup(l.ID)
	return known && v.Claim.State != member.Left && v.Claim.Epoch == l.Epoch
}

func (w whole) Alive(id member.NodeID, epoch member.Epoch) bool {
	v, known := w.Machine.Lookup(id)
	own := id == w.cluster.ID(w.node) // it lives, whatever it has said
	return known && (own || !v.Claim.State.Gone() && !v.Abandoned) && v.Claim.Epoch == epoch
}
