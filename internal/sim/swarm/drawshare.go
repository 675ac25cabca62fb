package swarm

import "time"

// The acts of a workload on facts that all may write.
const (
	share = "share"
	erase = "erase"
)

// skewMax is how many seconds a wall clock may be wrong, either way.
const skewMax = 600

// common draws writes of shared facts for three schedules of four. They use few keys, so that nodes
// overwrite each other's values, and the clocks are often wrong.
func (d *drawing) common(sunny bool) {
	s := d.s
	if d.percent(25) {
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
		}
		d.terms(&w)
		s.Workload = append(s.Workload, w)
	}
	d.oldDisks(keys)
	if sunny || d.percent(50) {
		return
	}
	for n := range s.Nodes {
		d.add(Fault{Op: Skew, Node: 1 + n, Count: d.below(2*skewMax+1) - skewMax})
	}
}

// terms draws how long a value lasts, and what its write waits for.
func (d *drawing) terms(w *Write) {
	switch {
	case w.Do == erase:
	case d.percent(8):
		w.For = d.scale(time.Second, 5*time.Minute)
	case d.percent(8):
		w.Lease = true
	}
	if w.Visible = d.percent(50); d.percent(50) {
		w.Copies = 2 + d.below(min(d.s.Nodes, 3))
	}
}

// plainWrites gives the default waits to most writes that ask for no copies; the others stand for those with NoSync.
// It also replaces half of the waits for one copy, so that power cuts hit plain writes of the library and of agents.
func (d *drawing) plainWrites() {
	for i := range d.s.Workload {
		w := &d.s.Workload[i]
		isShared := w.Do == share || w.Do == erase
		if !d.s.Disks || !isShared || w.Lease || w.Every > 0 || w.Copies > 1 {
			continue
		}
		if d.percent([]int{75, 50}[w.Copies]) {
			w.Visible = w.Visible || (w.Copies == 1 && d.percent(50))
			w.Sync, w.Copies = true, 0
		}
	}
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
}
