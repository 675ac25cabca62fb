package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim/check"
)

// agreement checks whether the core agrees, and finds the rule that it breaks if not. The core is
// the set of nodes without faults in the liveness phase.
type agreement struct {
	*play
	roster   *roster
	metadata *check.Metadata
	sharing  *sharing

	core []int // the slots that must agree
	left []int // those that are left behind, and identities that were wiped
}

// divide sorts the slots into ag.core and ag.left.
func (ag *agreement) divide() {
	for _, l := range ag.s.Leftovers {
		ag.left = append(ag.left, ag.roster.slots[l.Node-1])
	}
	for _, slot := range ag.roster.slots {
		if !slices.Contains(ag.left, slot) {
			ag.core = append(ag.core, slot)
		}
	}
	for slot := range ag.roster.spare {
		if !slices.Contains(ag.roster.slots, slot) {
			ag.left = append(ag.left, slot)
		}
	}
}

// broken returns the first rule that the core does not satisfy yet, 0 if it satisfies all.
func (ag *agreement) broken() check.Invariant {
	for _, a := range ag.core {
		for _, b := range ag.core {
			if ag.c.StateOf(a, b) != member.Alive {
				return check.L1
			}
		}
	}
	for _, a := range ag.core {
		for _, b := range ag.left {
			if s := ag.c.StateOf(a, b); s == member.Alive || s == member.Suspect {
				return check.L2
			}
		}
	}
	for _, slot := range ag.core {
		if ag.c.Machine(slot).Root() != ag.c.Machine(ag.core[0]).Root() || !ag.sameView(slot, ag.core[0]) {
			return check.L4
		}
	}
	if _, differ := ag.metadata.AgreedMetadata(ag.core); differ {
		return check.L4
	}
	if !ag.sharing.agree(ag.core) {
		return check.S1
	}
	return ag.busy()
}

// sameView reports whether two nodes list all members in the same states, apart from suspicions. It
// does not rely on their roots.
func (ag *agreement) sameView(a, b int) bool {
	for slot := range ag.c.Len() {
		x, _ := ag.c.Machine(a).Lookup(ag.c.ID(slot))
		y, _ := ag.c.Machine(b).Lookup(ag.c.ID(slot))
		for _, claim := range []*member.Claim{&x.Claim, &y.Claim} {
			if claim.State == member.Suspect {
				claim.State = member.Alive
			}
		}
		if x.Claim != y.Claim {
			return false
		}
	}
	return true
}

// busy returns L6 if a rumor is hot.
func (ag *agreement) busy() check.Invariant {
	for _, slot := range ag.core {
		if ag.c.Machine(slot).Hot() > 0 {
			return check.L6
		}
	}
	return 0
}

// accuse reports the rule that the core did not meet in time, unless the run has ended for another
// reason.
func (ag *agreement) accuse(rule check.Invariant, limit time.Duration) {
	if !ag.goesOn() {
		return
	}
	switch rule {
	case check.L1, check.L2:
		for _, a := range ag.core {
			for _, b := range slices.Concat(ag.core, ag.left) {
				s := ag.c.StateOf(a, b)
				if well := s == member.Alive; well != slices.Contains(ag.core, b) {
					ag.checker.Fail(rule, a, "after %v without faults it holds node %d %v, which is in the core: %v",
						limit, ag.roster.nodes[b]+1, check.StateName(s), slices.Contains(ag.core, b))
					return
				}
			}
		}
	case check.L4:
		if slot, differ := ag.metadata.AgreedMetadata(ag.core); differ {
			ag.checker.Fail(rule, slot, "after %v without faults its metadata is not that of others", limit)
			return
		}
		for _, slot := range ag.core {
			if ag.c.Machine(slot).Root() != ag.c.Machine(ag.core[0]).Root() || !ag.sameView(slot, ag.core[0]) {
				ag.checker.Fail(rule, slot, "after %v without faults its view is not that of others", limit)
				return
			}
		}
	case check.S1:
		ag.checker.Fail(rule, ag.core[0], "after %v without faults the core does not agree on shared facts", limit)
		return
	case check.L6:
		for _, slot := range ag.core {
			if hot := ag.c.Machine(slot).Hot(); hot > 0 {
				ag.checker.Fail(rule, slot, "after %v without faults %d rumors are hot", limit, hot)
				return
			}
		}
	}
	ag.checker.Fail(rule, ag.core[0], "after %v without faults it came and went", limit)
}
