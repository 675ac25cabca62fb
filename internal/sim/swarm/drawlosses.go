package swarm

import (
	"cmp"
	"time"
)

// holdersPercent is the share of the remaining seeds that draw the loss of the only hosts that have some data.
const holdersPercent = 5

// losesHolders reports whether a seed draws that. It has dice of its own, which leave the other kinds as they are.
func losesHolders(seed Seed) bool { return newDice(seed, "lost holders").percent(holdersPercent) }

// lostHolders draws one such loss, and no other fault. Readers see a wrong reaction only if nobody is left
// who would repair it, and if no other fault excuses it. Other kinds of schedule seldom meet both conditions.
func (d *drawing) lostHolders(limits Limits) {
	s := d.s
	s.Nodes = min(5+d.below(3), cmp.Or(limits.Nodes, NodesMax))
	s.Seeds, s.Disks, s.Preset = 1, true, "LAN"
	s.Network = Network{Latency: d.between(100*time.Microsecond, time.Millisecond)}
	loss := d.lostDeleter
	if s.Nodes < 5 || d.percent(33) {
		loss = d.lostSources
	}
	s.until(min(loss(), Duration(cmp.Or(limits.Horizon, horizonMax))))
}

// lostDeleter has a host delete a value that only it has got, and vanish. Unlike in [fleet.lastWords], the writer does
// not restart, since its initial sync would bring it the deletion before it offers the value. It returns when that ends.
func (d *drawing) lostDeleter() Duration {
	const (
		ms     = Duration(time.Millisecond)
		length = 4 * cleanupRound
	)
	writer, deleter := d.s.Nodes-1, d.s.Nodes
	pair := []int{writer, deleter}
	others, at := d.rest(pair), d.between(10*time.Second, 40*time.Second)
	d.s.Workload = append(d.s.Workload,
		Write{At: at + ms, Node: writer, Do: share, Key: lastWordsKey},
		Write{At: at + 11*ms, Node: deleter, Do: erase, Key: lastWordsKey, Copies: 1 + len(others)})
	d.both(Fault{At: at, Op: Cut, From: pair, To: others, For: 10 * ms})
	d.both(Fault{At: at + 5*ms, Op: Cut, From: []int{writer}, To: d.rest([]int{writer}), For: length})
	if d.percent(50) {
		d.add(Fault{At: at + 5*ms, Op: Suspend, Node: writer, For: length + ms})
	}
	d.add(Fault{At: at + d.between(20*time.Millisecond, 200*time.Millisecond), Op: Crash, Node: deleter, For: forGood})
	d.s.Leftovers = append(d.s.Leftovers, Leftover{Node: deleter, As: "crashed"})
	for _, node := range pair {
		d.s.Workload = append(d.s.Workload, Write{At: at + cleanupRound, Node: 1, Do: retire, About: node})
	}
	if d.percent(70) {
		for _, node := range others {
			d.add(Fault{At: at + 3*cleanupRound + Duration(node)*second, Op: Crash, Node: node, For: 100 * ms})
		}
	}
	return at + length + cleanupRound
}

// lostSources has all agents of a cluster crash while new ones are in their initial sync, and stay down for
// longer than these wait for a silent seed. It returns when that ends.
func (d *drawing) lostSources() Duration {
	all := d.rest(nil)
	sources := all[:min(1+d.below(2), len(all))]
	at, down := d.between(20*time.Second, 40*time.Second), d.between(50*time.Second, 5*time.Minute)
	for k := range 10 + d.below(10) {
		d.s.Workload = append(d.s.Workload, Write{At: at / 2, Node: 1, Do: share, Key: key2(k), Len: 20_000})
	}
	crash := at + d.between(time.Second, 4*time.Second)
	for _, node := range sources {
		d.add(Fault{At: at - second, Op: Narrow, Node: node, Size: 20_000, Delay: second / 5, For: 6 * second})
		d.add(Fault{At: crash, Op: Crash, Node: node, For: down})
	}
	for _, node := range all[len(sources):] {
		d.add(Fault{At: at + d.between(0, 100*time.Millisecond), Op: late, Node: node})
		d.s.Workload = append(d.s.Workload, Write{At: at + second, Node: node, Do: register, Key: "a0"})
	}
	return crash + down + 10*second
}
