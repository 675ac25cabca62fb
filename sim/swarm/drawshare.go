package swarm

import (
	"cmp"
	"slices"
	"time"
)

// The acts of a workload on facts that all may write.
const (
	share = "share"
	erase = "erase"
)

// skewMax is how many seconds a wall clock may be wrong, either way.
const skewMax = 600

// common draws writes of shared facts for half of the schedules. They use few keys, so that nodes
// overwrite each other's values, and the clocks are often wrong. It has its own random generator,
// so that the rest of the schedule does not depend on it.
func (d *drawing) common(sunny bool) {
	s := d.s
	if d.percent(50) {
		return
	}
	keys, deletes := 1+d.below(8), d.below(50)
	for range 1 + d.below(60) {
		w := Write{At: d.at(), Node: d.node(), Do: share, Key: string(rune('a' + d.below(keys)))}
		switch {
		case d.percent(deletes):
			w.Do = erase
		case d.percent(10):
			w.Len = d.below(valueMax)
		case d.percent(10):
			w.For = d.scale(time.Second, 5*time.Minute)
		case d.percent(10):
			w.Lease = true
		}
		s.Workload = append(s.Workload, w)
	}
	d.oldDisks(keys)
	slices.SortStableFunc(s.Workload, func(a, b Write) int { return cmp.Compare(a.At, b.At) })
	if sunny || d.percent(50) {
		return
	}
	for n := range s.Nodes {
		d.add(Fault{Op: Skew, Node: 1 + n, Count: d.below(2*skewMax+1) - skewMax})
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}

// oldDisks isolates about half of the nodes whose disk is rolled back, for a while. Their
// applications keep writing during that time.
func (d *drawing) oldDisks(keys int) {
	s := d.s
	for _, f := range s.Faults {
		if f.Op != Rollback || s.Nodes == 1 || d.percent(50) {
			continue
		}
		one, back, length := []int{f.Node}, f.At+f.For, d.length()
		d.cut(f.At, f.For+length, one, d.rest(one))
		for range 1 + d.below(5) {
			at := min(back+d.between(0, time.Duration(length)), s.Horizon)
			s.Workload = append(s.Workload, Write{At: at, Node: f.Node, Do: share, Key: string(rune('a' + d.below(keys)))})
		}
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}
