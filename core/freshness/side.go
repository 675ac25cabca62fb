package freshness

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Absence is a member that is not alive.
type Absence struct {
	ID    member.NodeID
	Since member.Time
	// Explained: it has left, or its process has provably ended. So it writes nothing elsewhere.
	Explained bool
}

// smallerSide returns since when this node may be on the smaller side of a partition, or on one of two
// equal sides; false if it is not. alive counts this node, too.
//
// Members that went missing within window were lost at once. They are held against all who were
// left then, also those who have gone since. So a cluster that loses one host a day, or shrinks, does
// not become a minority by adding up its dead. It sorts absent.
func smallerSide(absent []Absence, alive int, window time.Duration) (member.Time, bool) {
	slices.SortStableFunc(absent, func(a, b Absence) int { return cmp.Compare(a.Since, b.Since) })
	lost, end := 0, 0 // lost counts those without an explanation in absent[i:end]
	for i, first := range absent {
		for ; end < len(absent) && absent[end].Since.Sub(first.Since) <= window; end++ {
			if !absent[end].Explained {
				lost++
			}
		}
		if first.Explained {
			continue
		}
		if kept := alive + len(absent) - i - lost; lost >= kept {
			return first.Since, true
		}
		lost--
	}
	return 0, false
}
