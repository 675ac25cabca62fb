package swarm

import (
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim/check"
)

// disagreement returns the first inner invariant that the core does not satisfy yet, with a node and what is
// wrong there; "" if it satisfies all.
func (lv *liveness) disagreement() (rule check.Invariant, slot int, what string) {
	first := lv.c.Machine(lv.core[0])
	for _, slot := range lv.core {
		m := lv.c.Machine(slot)
		for other := range lv.roster.spare {
			its, _ := m.Lookup(lv.c.ID(other))
			firsts, _ := first.Lookup(lv.c.ID(other))
			live := its.Claim.State == member.Alive || its.Claim.State == member.Suspect
			switch {
			case live && !slices.Contains(lv.core, other):
				return check.L2, slot, fmt.Sprintf("it lists %s as %v, which was left behind", lv.roster.who(other), its.Claim.State)
			case its.Claim != firsts.Claim:
				return check.L4, slot, "its view is not that of others"
			}
		}
		switch {
		case m.Root() != first.Root():
			return check.L4, slot, "its hash is not that of others"
		case m.SharedRoots() != first.SharedRoots():
			return check.S1, slot, "it knows of other writes than the others"
		case m.Hot() > 0:
			return check.L6, slot, "it still spreads rumors"
		}
	}
	if slot, differ := lv.metadata.AgreedMetadata(lv.core); differ {
		return check.L4, slot, "its metadata is not that of others"
	}
	return 0, 0, ""
}
