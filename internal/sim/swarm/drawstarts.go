package swarm

import (
	"cmp"
	"slices"
	"time"
)

// late is the op of a node whose first start is at the time of the fault.
const late Op = "late"

// startsPercent is the share of schedules that are about first starts.
const startsPercent = 10

// starting reports whether a seed draws first starts. It has dice of its own, which leave the other kinds as they are.
func starting(seed Seed) bool { return newDice(seed, "first starts").percent(startsPercent) }

// startsLate reports whether a node, from 0, has a first start of its own.
func (s *Schedule) startsLate(i int) bool {
	return slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Op == late && f.Node == i+1 })
}

// firstStarts draws agents that are installed in any order, in groups. Those that run write between the groups. As a group
// starts, they may be out of its reach, be slow, or crash during its sync. Its agents may write and restart while they wait.
func (d *drawing) firstStarts(limits Limits) {
	s := d.s
	s.Nodes = min(3+d.below(4), cmp.Or(limits.Nodes, NodesMax))
	s.Seeds, s.Disks = 1+d.below(min(s.Nodes, 4)), true
	d.configuration(true)
	s.Spread = 0
	fault := func(f Fault) {
		f.ID, d.next = d.next, d.next+1
		s.Faults = append(s.Faults, f)
	}
	order := d.rest(nil)
	for i := range order {
		j := i + d.below(len(order)-i)
		order[i], order[j] = order[j], order[i]
	}
	at, keys := Duration(0), 0
	write := func(at Duration, node, size int) {
		s.Workload = append(s.Workload, Write{At: at, Node: node, Do: share, Key: key2(keys % 100), Len: size})
		keys++
	}
	for begun := 0; begun < len(order); {
		running := order[:begun]
		group := order[begun:min(begun+1+d.below(3), len(order))]
		begun += len(group)
		trouble := d.between(5*time.Second, 100*time.Second)
		switch {
		case len(running) == 0 || d.percent(20):
			trouble = 0
		case d.percent(35):
			fault(Fault{At: at - second, Op: Cut, From: running, To: group, For: trouble})
			fault(Fault{At: at - second, Op: Cut, From: group, To: running, For: trouble})
		case d.percent(35): // the sync takes a while, and new agents lose power in it
			for _, node := range running {
				fault(Fault{At: at - second, Op: Narrow, Node: node, Size: 20_000, Delay: second / 5, For: 10 * second})
			}
			fault(Fault{At: at + d.between(time.Second, 4*time.Second), Op: powerCut, Node: group[0], For: second / 10})
			trouble = 10 * second
		case d.percent(35): // the sync stalls, while its sources answer pings
			trouble = d.between(40*time.Second, 100*time.Second)
			for _, node := range running {
				fault(Fault{At: at - second, Op: Narrow, Node: node, Size: 20_000, Delay: second / 5, For: 3 * second})
			}
			fault(Fault{At: at + d.between(100*time.Millisecond, time.Second), Op: Hole, Size: 576, From: running, To: group, For: trouble})
		default:
			crash := at + d.scale(2*time.Millisecond, time.Second)
			for _, node := range running {
				fault(Fault{At: at - second, Op: Narrow, Node: node, Size: 100_000, Delay: second / 5, For: 3 * second})
				fault(Fault{At: crash, Op: Crash, Node: node, For: trouble})
			}
		}
		for _, node := range group {
			fault(Fault{At: at + d.scale(time.Microsecond, 100*time.Millisecond), Op: late, Node: node})
			s.Workload = append(s.Workload, Write{At: at + second, Node: node, Do: register, Key: "a0"}, Write{At: at + second, Node: node, Do: pass, Key: "a0"})
			if d.percent(40) {
				write(at+second, node, 8)
				fault(Fault{At: at + d.between(2*time.Second, 20*time.Second), Op: Crash, Node: node, For: d.scale(time.Millisecond, time.Second)})
			}
		}
		at += trouble + d.between(25*time.Second, 50*time.Second)
		for range 3 + d.below(10) {
			write(at-d.between(3*time.Second, 10*time.Second), order[d.below(begun)], []int{8, 20_000}[d.below(2)])
		}
	}
	s.until(min(at, Duration(cmp.Or(limits.Horizon, horizonMax))))
}
