package oracle

import (
	"slices"
	"time"
)

// Instance is one registration of a service. No two have the same port.
type Instance struct {
	Node    int
	Service string
	Port    int
}

// Serves says which instances of a node pass their checks or warn, by what their applications were told.
func (o *Oracle) Serves(node int, instances []Instance) {
	o.subject(7) // the node is an agent, whether or not it ever answers
	r := o.nodes[node].run
	if !slices.Equal(r.serves, instances) {
		o.subject(8)
		r.serves, r.changed = instances, o.c.Now()
	}
}

// usable returns the instances that nodes have served for some time.
func (o *Oracle) usable(nodes []int, since time.Duration) (all []Instance) {
	for _, i := range nodes {
		if r := o.nodes[i].run; o.c.Now()-r.changed >= since {
			all = append(all, r.serves...)
		}
	}
	return all
}

// beside reports whether one of some instances is of the same service.
func (in Instance) beside(others []Instance) bool {
	return slices.ContainsFunc(others, func(other Instance) bool { return other.Service == in.Service })
}

// offer checks that nodes which reach each other offer each other's usable instances, and beside these none that
// has failed or whose node is down. Changes may take some time to be known.
func (o *Oracle) offer(group []int, takes time.Duration) {
	wanted := o.usable(group, takes)
	if len(wanted) == 0 || o.lenient(SlowLookups, o.c.Link(group[0], group[0]) != Sound) {
		return
	}
	o.checked(Offers)
	healthy := o.healthy(group)
	if healthy {
		o.checked(Answers)
	}
	for _, i := range group {
		offered, answers := o.c.Offered(i)
		if !answers {
			if !o.lenient(RefusesBesideSlow, !healthy) {
				o.failf(Answers, i, "it reaches %d other members, and refuses lookups", len(group)-1)
			}
			continue
		}
		if at := slices.IndexFunc(wanted, func(in Instance) bool { return !slices.Contains(offered, in) }); at >= 0 {
			o.failf(Offers, i, "it does not offer port %d of %s, which is usable and which it reaches", wanted[at].Port, wanted[at].Service)
		}
		for _, in := range offered {
			if in.beside(wanted) && o.failed(in, group, takes) {
				o.failf(Offers, i, "it offers port %d of %s, which is dead or has failed, beside a usable instance", in.Port, in.Service)
			}
		}
	}
}

// stillOffering returns the nodes that offer an instance of a dead node beside one that has long been usable.
func (o *Oracle) stillOffering(running []int, dead int) []int {
	usable := o.usable(running, o.bounds.Notice)
	if len(usable) == 0 {
		return nil
	}
	o.checked(Withdrawn)
	return slices.DeleteFunc(running, func(i int) bool {
		offered, _ := o.c.Offered(i)
		return !slices.ContainsFunc(offered, func(in Instance) bool { return in.Node == dead && in.beside(usable) })
	})
}

// failed reports whether an instance has not been usable for longer than that takes to be known.
func (o *Oracle) failed(in Instance, group []int, takes time.Duration) bool {
	r := o.nodes[in.Node].run
	if r == nil { // the last survivor has nobody to confirm its suspicions
		down := o.c.Now() - o.nodes[in.Node].stopped
		return down >= takes && !o.lenient(LatelyDead, down < 2*takes)
	}
	return !slices.Contains(r.serves, in) && o.c.Now()-r.changed >= takes && !o.lenient(FailedOutOfReach, !slices.Contains(group, in.Node))
}

// Answers says that an agent has begun to answer, so that it may say that a key does not exist. It must have what
// all other members showed when it started. A founder has no seeds but itself, or their hosts refuse connections.
func (o *Oracle) Answers(node int, founder bool) {
	r := o.nodes[node].run
	founder = founder || r.bootstrapped || o.isFirstAfterWait(node)
	r.bootstrapped = false
	ranSince := func(i int) bool { return o.nodes[i].run != nil || o.nodes[i].stopped > r.began }
	others := o.where(func(i int) bool { return i != node && ranSince(i) })
	o.checked(NoGuess)
	for _, w := range o.store.all {
		lacked := func(i int) bool {
			other := o.nodes[i].run
			if other == nil {
				left := o.nodes[i].left
				return left.shown[w.Key] != w || left.seen[w] >= r.began
			}
			return other.shown[w.Key] != w || other.seen[w] >= r.began || other.began >= r.began
		}
		guesses := len(o.running()) > 1 && r.shown[w.Key] == nil && o.lacks(r, w)
		if guesses && !o.lenient(NotAllHadIt, slices.ContainsFunc(others, lacked)) && !o.except(Founder, founder) {
			o.failf(NoGuess, node, "it answers without %v, which all other members showed when it started", w)
		}
	}
}
