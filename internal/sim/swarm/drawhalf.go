package swarm

import (
	"slices"
	"time"
)

// halfFailures draws faults that leave a part of a link or a host working. A quarter of the schedules get
// episodes in place of their other faults, since the bounds of the guarantees are checked only while nothing else goes
// wrong. Half of the others get such faults among the rest.
func (d *drawing) halfFailures(sunny bool) {
	s := d.s
	switch {
	case sunny:
		return
	case d.percent(25):
		d.episodes()
	case d.percent(50):
		d.times(func() { d.halfFailure(d.at(), d.length()) })
	}
	if s.hasServices() && d.percent(50) {
		d.times(d.hungDisk)
	}
}

// episodes replaces all faults by up to three long half failures or partitions, one after another, during
// which nodes write.
func (d *drawing) episodes() {
	s := d.s
	s.Faults, s.Network.Loss = nil, 0
	at, patience := s.Spread, s.patience()
	for range 1 + d.below(3) {
		at += d.between(10*time.Second, 2*patience)
		length := d.between(2*patience, 4*patience)
		if at >= s.Horizon {
			return
		}
		if d.percent(25) {
			side := d.half()
			d.both(Fault{At: at, Op: Cut, From: side, To: d.rest(side), For: length})
		} else {
			d.halfFailure(at, length)
			if d.percent(25) {
				d.halfFailure(at, length)
			}
		}
		d.writesDuring(at, min(at+length, s.Horizon))
		at += length
	}
}

// halfFailure draws one for a host, a pair or two sides, in one direction or both.
func (d *drawing) halfFailure(at, length Duration) {
	ops := []Op{NoUDP, NoUDP, NoTCP, RefusedTCP, StalledTCP, Hole, Hole, NAT}
	f := Fault{At: at, Op: ops[d.below(len(ops))], For: length}
	if f.Op == Hole {
		f.Size = []int{576, 1280, 1280, 1400, 1400}[d.below(5)]
	}
	switch d.below(4) {
	case 0:
		pair := d.some(2, d.s.Nodes)
		f.From, f.To = pair[:1], pair[1:]
	case 1:
		f.To = d.half()
		f.From = d.rest(f.To)
	default:
		f.To = d.few()
	}
	switch {
	case f.Op == NAT && len(f.From) == 0, d.percent(25):
		d.add(f)
	case d.percent(33):
		f.From, f.To = f.To, f.From
		d.add(f)
	default:
		d.both(f)
	}
}

// both adds a fault on links in both directions.
func (d *drawing) both(f Fault) {
	d.add(f)
	f.From, f.To = f.To, f.From
	d.add(f)
}

// writesDuring draws writes of metadata and shared facts, some too large for a datagram. In a third of
// the cases one node also writes small values all the time, for up to a minute.
func (d *drawing) writesDuring(from, to Duration) {
	write := func(at Duration, node, size int) {
		w := Write{At: at, Node: node, Do: put, Key: string(rune('a' + d.below(8))), Len: size}
		if d.percent(50) {
			w.Do, w.Visible = share, true
		}
		d.s.Workload = append(d.s.Workload, w)
	}
	for range 4 + d.below(12) {
		write(from+d.between(0, time.Duration(to-from)/2), d.node(), []int{8, 8, valueMax}[d.below(3)])
	}
	if d.percent(33) {
		node, every := d.node(), d.scale(300*time.Millisecond, 2*time.Second)
		for at := max(from, to-Duration(time.Minute)); at < to; at += every {
			write(at, node, 8)
		}
	}
}

// hungDisk makes the disk of an agent hang from just before one of its acts. Half of the agents crash
// before it resumes.
func (d *drawing) hungDisk() {
	acts := slices.DeleteFunc(slices.Clone(d.s.Workload), func(w Write) bool { return !slices.Contains(serviceActs, w.Do) })
	act := acts[d.below(len(acts))]
	f := Fault{At: max(act.At-d.between(0, time.Second), 0), Op: HungDisk, Node: act.Node, For: d.length()}
	d.add(f)
	if !d.s.Seedless && d.percent(50) {
		d.add(Fault{At: f.At + d.between(0, time.Duration(f.For)), Op: Crash, Node: f.Node, For: d.scale(100*time.Millisecond, downMax)})
	}
}
