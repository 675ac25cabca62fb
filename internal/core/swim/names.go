package swim

import (
	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/internal/core/census"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// holder returns the member that holds a name, nil if none does.
func (t *table) holder(name member.Name) *entry {
	return t.byName.Find(hashName(name), func(e *entry) bool { return e.Name() == name })
}

// setHolder makes e the holder of its name. former is the previous holder; nil if there was none.
func (t *table) setHolder(former, e *entry) {
	if former != nil {
		t.byName.Remove(hashName(e.Name()), former)
	}
	t.byName.Add(hashName(e.Name()), e)
}

// hashName is FNV-1a, folded to 16 bits.
func hashName(n member.Name) index.Hash {
	h := uint32(2166136261)
	for i := range len(n) {
		h = (h ^ uint32(n[i])) * 16777619
	}
	return index.Hash(h ^ h>>16)
}

// claimName gives e its name, unless a live member holds it. Then it reports a conflict, and
// the first holder keeps the name. Members that this node learns of while it joins were there
// before it, so they keep their names.
func (t *table) claimName(e *entry) {
	switch holder := t.holder(e.Name()); {
	case holder == nil || holder == e || holder.state.Gone():
		t.setHolder(holder, e)
		if e.rival {
			t.setRival(e, false)
			t.cfg.Out.Report(effect.Event{Kind: effect.NameResolved, ID: e.ID(), Name: e.Name(), Claim: e.claim()})
		}
	case holder == t.self && t.joining:
		t.setHolder(holder, e)
		t.contest(t.self, e)
	default:
		t.contest(e, holder)
	}
}

// contest reports that a member claims the name of another.
func (t *table) contest(claimant, holder *entry) {
	if claimant.rival {
		return
	}
	t.setRival(claimant, true)
	t.cfg.Out.Report(effect.Event{
		Kind: effect.NameConflict, ID: claimant.ID(), Name: claimant.Name(), Claim: claimant.claim(), By: holder.ID(),
	})
}

// setRival notes whether the name of a member is held by another.
func (t *table) setRival(e *entry, rival bool) {
	switch {
	case rival && !e.rival:
		t.rivals = append(t.rivals, e)
	case !rival && e.rival:
		t.rivals = without(t.rivals, e)
	}
	e.rival = rival
}

// SetJoining tells the table whether a contact is sending its view to this node, which is new
// to the cluster.
func (t *table) SetJoining(joining bool) { t.joining = joining }

// giveUpName is called before a member changes its name, or is taken out of the table. Another
// member may then hold the name.
func (t *table) giveUpName(e *entry) {
	t.setRival(e, false)
	if t.holder(e.Name()) == e {
		t.byName.Remove(hashName(e.Name()), e)
		t.passOnName(e)
	}
}

// passOnName gives the name of a member that is gone, or has given it up, to the live member
// that has claimed the same name first.
func (t *table) passOnName(e *entry) {
	if holder := t.holder(e.Name()); holder != e && holder != nil {
		return
	}
	for _, next := range t.rivals {
		if next != e && next.Name() == e.Name() && !next.state.Gone() {
			t.claimName(next)
			return
		}
	}
}

// keepName gives a member that is gone its name, unless a live member holds it or one that went later.
func (t *table) keepName(e *entry) {
	holder := t.holder(e.Name())
	if holder == nil || holder.state.Gone() && holder.since < e.since {
		t.reportReplaced(e)
		t.setHolder(holder, e)
	}
}

// reportReplaced is called before e takes its name. It reports the member that is replaced by that, if any.
func (t *table) reportReplaced(e *entry) {
	if holder := t.holder(e.Name()); holder != nil && holder != e && holder.state.Gone() {
		t.cfg.Out.Report(effect.Event{Kind: effect.MemberReplaced, ID: holder.ID(), Name: holder.Name(), Claim: holder.claim(), By: e.ID()})
	}
}

// standing returns the standing of a member.
func (t *table) standing(e *entry) member.Standing {
	nameless := e.state.Gone() && t.holder(e.Name()) != e
	return census.Signs{State: e.state, Crashed: e.hasCrashed(), Nameless: nameless}.Standing()
}
