package catchup

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Founding tells clusters with the same ring key apart, which have begun without each other.
// It contains the time of the bootstrap.
type Founding = wire.Founding

// Lineage is the set of clusters whose data a node has. A node inherits it from its source, so it has one element
// unless clusters have merged. It is sorted, and filled from the start. The zero value is a lineage that is not known.
//
// A merge keeps the names of both clusters, because a node whose sync was interrupted recognizes its sources by that
// name.
type Lineage [wire.LineageMax]Founding

// compare is the order of a lineage. Saved lineages have this order.
func compare(f, g Founding) int {
	return cmp.Or(cmp.Compare(f.Time, g.Time), cmp.Compare(f.Node, g.Node), cmp.Compare(f.Gaps, g.Gaps))
}

// Known reports whether the lineage names a cluster.
func (l Lineage) Known() bool { return l[0] != Founding{} }

func (l *Lineage) all() []Founding {
	if end := slices.Index(l[:], Founding{}); end >= 0 {
		return l[:end]
	}
	return l[:]
}

// Union returns the clusters of both. If those are too many, it keeps the first and the last ones, so that members
// get the same result in whichever order they meet.
func (l Lineage) Union(other Lineage) (union Lineage) {
	both := make([]Founding, 0, 2*len(l))
	both = append(append(both, l.all()...), other.all()...)
	slices.SortFunc(both, compare)
	both = slices.Compact(both)
	if extra := len(both) - len(l); extra > 0 {
		both = slices.Delete(both, 1, 1+extra)
	}
	copy(union[:], both)
	return union
}

func (l Lineage) covers(other Lineage) bool { return l == other || l.Union(other) == l }

func (l Lineage) overlaps(other Lineage) bool {
	return slices.ContainsFunc(l.all(), func(f Founding) bool { return slices.Contains(other.all(), f) })
}

// continues reports whether a cluster of l is one of other, or is what an operator has made of a part of it.
func (l Lineage) continues(other Lineage) bool { return l.withoutGaps().overlaps(other.withoutGaps()) }

func (l Lineage) withoutGaps() Lineage {
	for i := range l {
		l[i].Gaps = 0
	}
	return l
}

// withGap returns the lineage of a node that goes on with a part of the data. It differs from that of
// members that have it all, so the node syncs from them if they return.
func (l Lineage) withGap() Lineage {
	for i := range l.all() {
		l[i].Gaps = min(l[i].Gaps, 254) + 1
	}
	return l.Union(Lineage{})
}
