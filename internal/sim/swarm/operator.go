package swarm

import (
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// noteMeetings tells the oracle of the members that an agent has begun to list as alive.
func (d *discovery) noteMeetings(slot int, out *core.Output) {
	for i := range out.Events {
		if e := &out.Events[i]; e.Kind == effect.MemberJoined && e.Claim.State == member.Alive {
			other := d.roster.indexOf(e.ID)
			if m := d.c.Machine(other); m != nil && m.SharedRoots() == (wire.Roots{}) {
				d.oracle.MeetsEmpty(slot, other)
			} else {
				d.oracle.Meets(slot, other)
			}
		}
	}
	if m := d.c.Machine(slot); m != nil && (m.SharedRoots() != (wire.Roots{}) || m.Loading().Saved.State == catchup.Syncing) {
		d.oracle.HasFacts(slot)
	}
}

// operate is the operator of the cluster. If an agent has waited for data that no host will bring, the operator lets
// it go on. Hosts that are down may return until the faults end, and those that are left behind then never do.
func (r *run) operate() {
	if r.discovery != nil && r.discovery.ended {
		return
	}
	r.c.After(2*time.Second, r.operate)
	left := slices.DeleteFunc(slices.Clone(r.roster.slots), func(slot int) bool { return r.over && r.s.leavesBehind(r.roster.nodes[slot]) })
	if slices.ContainsFunc(left, func(slot int) bool { return !r.awake(slot) }) {
		return
	}
	for _, slot := range left {
		s := r.c.Machine(slot).Loading()
		why, _ := errors.AsType[catchup.Error](s.Err)
		waiting := catchup.New(0, r.c.ID(slot), catchup.Past{Saved: s.Saved})
		hasData := func(other int) bool {
			saved := r.c.Machine(other).Loading().Saved
			report := catchup.Report{Data: saved.State, Lineage: saved.Lineage}
			if saved.Lineage.Known() {
				report.Readiness = catchup.Ready
			}
			return waiting.IsSource(catchup.Member{Report: report})
		}
		isLast := len(left) == 1       // its seeds are gone for good
		isUnseen := r.discovery == nil // the oracle knows nothing of its initial sync, and would call it stale
		isLost := s.Saved.State == catchup.Syncing && (isUnseen || r.oracle.HasCluster()) && !slices.ContainsFunc(left, hasData)
		isDue := why.Shows == catchup.Everything || (isUnseen && isLost)
		if why.Stuck && isDue && (isLast || isLost) {
			r.oracle.Bootstrapped(slot)
			if !isUnseen {
				r.discovery.hosts[slot].bootstrapped = true
			}
			r.c.Step(slot, new(core.Bootstrap))
			return
		}
	}
}
