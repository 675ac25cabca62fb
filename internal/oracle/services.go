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

// usable says whether an instance is, and since when.
type usable struct {
	is    bool
	since time.Duration
}

// Serves says which instances of a node pass their checks or warn, by what their applications were told.
func (o *Oracle) Serves(node int, instances []Instance) {
	r := o.nodes[node].run
	for in, was := range r.serves {
		if was.is && !slices.Contains(instances, in) {
			r.serves[in] = usable{false, o.c.Now()}
		}
	}
	for _, in := range instances {
		o.subject(8)
		if !r.serves[in].is {
			r.serves[in] = usable{true, o.c.Now()}
		}
	}
}

// offer checks that nodes which reach each other offer each other's usable instances, and beside these none that
// has failed or whose node is down.
func (o *Oracle) offer(group []int) {
	var wanted []Instance
	for _, i := range group {
		for in, u := range o.nodes[i].run.serves {
			if u.is && o.c.Now()-u.since >= o.bounds.Notice {
				wanted = append(wanted, in)
			}
		}
	}
	if len(wanted) == 0 || o.c.Link(group[0], group[0]) != Sound {
		return
	}
	slices.SortFunc(wanted, func(a, b Instance) int { return a.Port - b.Port })
	o.checked(Offers)
	for _, i := range group {
		offered, answers := o.c.Offered(i)
		if !answers {
			if len(group) > 1 {
				o.failf(Offers, i, "it reaches %d other members, and refuses lookups", len(group)-1)
			}
			continue
		}
		if at := slices.IndexFunc(wanted, func(in Instance) bool { return !slices.Contains(offered, in) }); at >= 0 {
			o.failf(Offers, i, "it does not offer port %d of %s, which is usable and which it reaches", wanted[at].Port, wanted[at].Service)
		}
		for _, in := range offered {
			if o.failed(in, group) && slices.ContainsFunc(wanted, func(w Instance) bool { return w.Service == in.Service }) {
				o.failf(Offers, i, "it offers port %d of %s, which is dead or has failed, beside a usable instance", in.Port, in.Service)
			}
		}
	}
}

// failed reports whether an instance has not been usable for longer than that takes to be known.
func (o *Oracle) failed(in Instance, group []int) bool {
	r := o.nodes[in.Node].run
	if r == nil {
		return true
	}
	u := r.serves[in]
	return !u.is && o.c.Now()-u.since >= o.bounds.Notice && slices.Contains(group, in.Node)
}

// Answers says that an agent has begun to answer, so that it may say that a key does not exist. It must have what
// all other members showed when it started. A founder has no seeds but itself, or their hosts refuse connections.
func (o *Oracle) Answers(node int, founder bool) {
	r := o.nodes[node].run
	others := slices.DeleteFunc(o.running(), func(i int) bool { return i == node })
	o.checked(NoGuess)
	for _, w := range o.store.all {
		lacked := func(i int) bool {
			other := o.nodes[i].run
			return other.shown[w.Key] != w || other.seen[w] >= r.began || other.began >= r.began
		}
		if len(others) > 0 && r.shown[w.Key] == nil && o.lacks(r, w) && !slices.ContainsFunc(others, lacked) && !o.except(Founder, founder) {
			o.failf(NoGuess, node, "it answers without %v, which all other members showed when it started", w)
		}
	}
}
