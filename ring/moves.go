package ring

import (
	"cmp"
	"math"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// Arc is the keys whose [Position] is from First to Last, both included.
type Arc struct{ First, Last uint64 }

// Arcs are in order, and do not touch.
type Arcs []Arc

// Contains reports whether a key is in one of the arcs.
func (a Arcs) Contains(key []byte) bool {
	p := Position(key)
	i, _ := slices.BinarySearchFunc(a, p, func(arc Arc, p uint64) int { return cmp.Compare(arc.Last, p) })
	return i < len(a) && a[i].First <= p
}

func (a Arcs) with(arc Arc) Arcs {
	if n := len(a); n > 0 && a[n-1].Last+1 == arc.First {
		a[n-1].Last = arc.Last
		return a
	}
	return append(a, arc)
}

// Moves returns the keys of which a member has become a home between two rings, and those of which it no
// longer is one. Suspicions move nothing. The time grows with the number of tokens.
func Moves(before, after *Ring, id member.NodeID) (gained, lost Arcs) {
	ends := slices.Concat(before.positions, after.positions, []uint64{math.MaxUint64})
	slices.Sort(ends)
	first := uint64(0)
	for _, last := range slices.Compact(ends) {
		switch was, is := before.isHome(id, last), after.isHome(id, last); {
		case is && !was:
			gained = gained.with(Arc{first, last})
		case was && !is:
			lost = lost.with(Arc{first, last})
		}
		first = last + 1
	}
	return gained, lost
}

func (r *Ring) isHome(id member.NodeID, position uint64) bool {
	i, found := r.find(id)
	if !found {
		return false
	}
	var places [replicasMax]uint32
	return slices.Contains(r.walk(places[:0], r.successor(position), r.all, nil, false), uint32(i))
}
