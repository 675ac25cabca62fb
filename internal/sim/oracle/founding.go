package oracle

import (
	"slices"
	"time"
)

// patience is how long new agents wait for a silent seed.
const patience = 30 * time.Second

// past is what an agent has been through with the data directory that it has.
type past struct {
	answered bool // it has answered in some run
	met      bool // it has listed as alive an agent that had long been answering
	metEmpty bool // the same, but that agent had no facts
}

// Meets says that an agent has begun to list another as alive.
func (o *Oracle) Meets(node, other int) {
	r, its := o.nodes[node].run, o.nodes[other].run
	r.met = append(r.met, other)
	if its != nil && its.answers != 0 && o.c.Now()-its.answers >= time.Second {
		r.past.met = true
	}
}

// MeetsEmpty is Meets for an agent that has no facts. A sync from it leaves no part behind, so its cluster may start anew.
// See Unsure in internal/core/catchup/saved.go.
func (o *Oracle) MeetsEmpty(node, other int) {
	p := &o.nodes[node].run.past
	before := p.met
	o.Meets(node, other)
	p.met, p.metEmpty = before, p.metEmpty || p.met
}

// HasFacts says that an agent holds or expects facts. They may come from an agent that was empty when the two met.
func (o *Oracle) HasFacts(node int) {
	if r := o.nodes[node].run; r != nil && r.past.metEmpty {
		r.past.met = true
	}
}

// Bootstrapped says that an operator has let an agent go on with what it has.
func (o *Oracle) Bootstrapped(node int) {
	r := o.nodes[node].run
	r.past.answered, r.bootstrapped = true, true
}

// HasCluster reports whether any agent has ever answered.
func (o *Oracle) HasCluster() bool {
	return slices.ContainsFunc(o.nodes, func(n node) bool { return n.answered != 0 })
}

// awaitsHolders reports whether some agents have lost their cluster during the initial sync, and no agent runs that has
// finished one. Guarantee 7 then demands that they wait, so this checks the opposite of the rules for healthy members.
func (o *Oracle) awaitsHolders(group []int) bool {
	hasSynced := func(i int) bool { return o.nodes[i].run.past.answered }
	hasMet := func(i int) bool { return o.nodes[i].run.past.met }
	if slices.ContainsFunc(o.running(), hasSynced) || !slices.ContainsFunc(group, hasMet) {
		return false
	}
	o.checked(NoGuess)
	if at := slices.IndexFunc(group, o.c.Current); at >= 0 {
		o.failf(NoGuess, group[at], "it is current, though it has lost its cluster during the initial sync")
	}
	return true
}

// isFirstAfterWait reports whether an agent is the only one that has ever answered, and has waited for the other new ones.
func (o *Oracle) isFirstAfterWait(node int) bool {
	answered := o.where(func(i int) bool { return o.nodes[i].answered != 0 })
	return slices.Equal(answered, []int{node}) && o.c.Now()-o.nodes[node].run.began >= patience
}

// hasFactsOf reports whether a run has met an agent that had answered and is now down, and has all facts that this agent showed when
// the run began. The run may then have finished its initial sync long ago, and have waited for a second cluster since. If the
// agent showed no facts, nothing is proven.
func (o *Oracle) hasFactsOf(r *run, source int) bool {
	n := &o.nodes[source]
	if n.run != nil || !slices.Contains(r.met, source) || !n.left.past.answered {
		return false
	}
	hasAny := false
	for _, key := range o.store.keys {
		w := n.left.shown[key]
		if w == nil || n.left.seen[w] >= r.began {
			continue
		}
		if o.lacks(r, w) {
			return false
		}
		hasAny = hasAny || (w.by.node != r.node && r.knows(w))
	}
	return hasAny
}

// Founds says that an agent has begun to answer. If it does so for the first time, and no other agent has answered
// during its run, it founds a cluster. seeds are its seeds other than itself. An agent without any may found one at once.
func (o *Oracle) Founds(node int, seeds []int) {
	r := o.nodes[node].run
	was := r.past
	if r.answers == 0 {
		r.answers = o.c.Now() + 1
	}
	r.past.answered, o.nodes[node].answered = true, o.c.Now()+1
	if was.answered || len(seeds) == 0 {
		return
	}
	o.checked(Founding)
	mayBeSource := func(i int) bool {
		n := &o.nodes[i]
		runs := n.run != nil && n.run.past.answered
		// One that has stopped may have sent its last batch before.
		hasJustStopped := n.answered != 0 && o.c.Now()-n.stopped < patience/2
		return i != node && o.c.Lists(node, i) != Unlisted && (runs || hasJustStopped || o.hasFactsOf(r, i))
	}
	if o.lenient(MayHaveSynced, len(o.where(mayBeSource)) > 0) {
		return
	}
	isLive := func(i int) bool { return i != node && (o.c.Lists(node, i) == Alive || o.c.Lists(node, i) == Suspect) }
	isSilent := func(i int) bool {
		n := &o.nodes[i]
		hasRefused := o.Refusing && (n.run == nil || n.run.began > r.began || n.stopped > r.began)
		return o.c.Lists(node, i) == Unlisted && !slices.Contains(r.met, i) && !hasRefused
	}
	switch {
	case was.met:
		o.failf(Founding, node, "it founds a cluster, though it has met one and has not finished its first sync")
	case len(o.where(isLive)) == 0:
		o.failf(Founding, node, "it founds a cluster alone, though it has seeds")
	case slices.ContainsFunc(seeds, isSilent) && o.c.Now()-r.began < patience && !o.skewed:
		o.failf(Founding, node, "it founds a cluster %v after its start, while a seed is silent", (o.c.Now() - r.began).Round(time.Millisecond))
	}
}
