package oracle

import (
	"slices"
	"time"
)

// reunion is a group of processes that have been seen to list each other, and between which data could pass ever since.
// The bounds for data began at that time, however many faults came before, and whatever happens to other nodes.
type reunion struct {
	runs  []*run
	met   time.Duration
	sound bool // all their links are
}

func (r *reunion) nodes() []int {
	nodes := make([]int, len(r.runs))
	for i, run := range r.runs {
		nodes[i] = run.node
	}
	return nodes
}

func (r *reunion) includes(other *reunion) bool {
	return !slices.ContainsFunc(other.runs, func(run *run) bool { return !slices.Contains(r.runs, run) })
}

// isTroubled reports whether a node is slow, or has a fault of unknown effect.
func (o *Oracle) isTroubled(node int) bool {
	return o.c.Link(node, node) != Sound || o.c.Now() <= o.nodes[node].rough
}

// reviewReunions keeps what a change has left of the reunions: the parts whose links are still sound. A reunion whose
// links were not all sound may have depended on what has changed.
func (o *Oracle) reviewReunions() {
	var left []*reunion
	for _, r := range o.reunions {
		rest := slices.DeleteFunc(r.runs, func(run *run) bool { return o.nodes[run.node].run != run || o.isTroubled(run.node) })
		for r.sound && len(rest) > 1 {
			part := &reunion{met: r.met, sound: true}
			rest = slices.DeleteFunc(rest, func(next *run) bool {
				joins := !slices.ContainsFunc(part.runs, func(in *run) bool { return o.c.Link(in.node, next.node) != Sound })
				if joins {
					part.runs = append(part.runs, next)
				}
				return joins
			})
			if len(part.runs) > 1 && !slices.ContainsFunc(left, func(earlier *reunion) bool { return earlier.includes(part) }) {
				left = append(left, part)
			}
		}
	}
	o.reunions = left
}

// checkReunions finds new reunions, and checks that data flows in those whose bound has passed. It returns how many nodes these have.
func (o *Oracle) checkReunions(running []int) int {
	now := o.c.Now()
	if o.load.causes > 0 {
		return 0
	}
	calm := slices.DeleteFunc(slices.Clone(running), o.isTroubled)
	for _, group := range slices.Concat(o.groups(calm, Sound), o.groups(calm, Usable)) {
		slices.Sort(group)
		known := slices.ContainsFunc(o.reunions, func(r *reunion) bool { return slices.Equal(r.nodes(), group) })
		if len(group) < 2 || known || !o.listEachOther(group) {
			continue
		}
		r := &reunion{met: now, sound: o.allSound(group)}
		for _, i := range group {
			r.runs = append(r.runs, o.nodes[i].run)
		}
		o.reunions = append(o.reunions, r)
	}
	covered := make(map[int]bool)
	var checked *reunion // one that is due makes earlier ones within it needless, unless those can outlast it
	for at, r := range slices.Backward(o.reunions) {
		group := r.nodes()
		switch {
		case now-r.met < o.bounds.Notice:
		case checked != nil && (checked.sound || !r.sound) && checked.includes(r):
			o.reunions = slices.Delete(o.reunions, at, at+1)
		default:
			if r.sound && now > o.world.noisy+o.bounds.Notice {
				o.stayAlive(group)
			}
			o.flow(group)
			checked = r
			for _, i := range group {
				covered[i] = true
			}
		}
	}
	return len(covered)
}

func (o *Oracle) listEachOther(group []int) bool {
	for _, a := range group {
		if slices.ContainsFunc(group, func(b int) bool { return !o.listsLive(a, b) }) {
			return false
		}
	}
	return true
}
