package swarm

import (
	"fmt"
	"slices"
	"time"
)

// storagePercent is the share of the seeds that draw incidents of disks and of cleanup.
const storagePercent = 20

// stored reports whether a seed draws those. It has dice of its own, which leave the other kinds as they are.
func stored(seed Seed) bool { return newDice(seed, "storage").percent(storagePercent) }

var storageIncidents = []func(*fleet) Duration{
	(*fleet).blackout, (*fleet).blackout, (*fleet).blackout, (*fleet).sickDisk, (*fleet).rot,
	(*fleet).sleeper, (*fleet).sleeper, (*fleet).sleeper, (*fleet).churn, (*fleet).churn, (*fleet).straggler, (*fleet).expiries,
	(*fleet).lastWords, (*fleet).restarts,
}

// storage draws a fleet whose incidents are about what nodes save, and what they forget.
func (d *drawing) storage(limits Limits) { d.life(limits, storageIncidents, 2) }

// cleanupRound is about how long after a deletion the members forget it.
const cleanupRound = 35 * second

// durable draws a write of a new key, or the deletion of one of the last, that waits for copies.
func (f *fleet) durable(at Duration, node int) {
	w := Write{At: at, Node: node, Do: share, Len: 8, Copies: 1 + f.below(len(f.alive))}
	if len(f.keys) > 0 && f.percent(40) {
		w.Key = f.keys[len(f.keys)-1-f.below(min(len(f.keys), 3))]
		if f.percent(70) {
			w.Do, w.Len = erase, 0
		}
	} else {
		w.Key = f.newKey()
	}
	f.s.Workload = append(f.s.Workload, w)
}

func (f *fleet) newKey() string {
	f.keys = append(f.keys, fmt.Sprint("s", len(f.keys)))
	return f.keys[len(f.keys)-1]
}

// blackout cuts the power of all hosts while they write, right after an answer. Some disks may be lost.
func (f *fleet) blackout() Duration {
	const ms = Duration(time.Millisecond)
	writer, down := f.one(f.alive), f.scale(100*time.Millisecond, 10*time.Second)
	for range 1 + f.below(8) {
		if f.percent(20) {
			writer = f.one(f.alive)
		}
		f.at += f.scale(100*time.Microsecond, 100*time.Millisecond)
		f.durable(f.at, writer)
	}
	f.add(Fault{At: f.at - Duration(f.below(20))*ms, Op: powerCut, Delay: 2 * second, For: down, Count: f.below(len(f.alive))})
	return 2*down + 2*second
}

// sickDisk has a disk hang while members wait for copies. Its host, or all, may lose power meanwhile.
func (f *fleet) sickDisk() Duration {
	node, length := f.one(f.alive), f.scale(100*time.Millisecond, 30*time.Second)
	f.add(Fault{At: f.at, Op: HungDisk, Node: node, For: length})
	for range 2 + f.below(6) {
		f.durable(f.within(length), f.one(f.alive))
	}
	if f.percent(70) {
		f.add(Fault{At: f.within(length), Op: powerCut, Node: node * f.below(2), Delay: second, For: second, Count: f.below(2)})
	}
	return length + 3*second
}

// rot damages a disk.
func (f *fleet) rot() Duration {
	down := f.scale(100*time.Millisecond, 20*time.Second)
	f.add(Fault{At: f.at, Op: damagedDisk, Node: f.one(f.alive), For: down})
	return down
}

// lifetimes draws keys that nodes write at one time, and delete or replace at another.
func (f *fleet) lifetimes(written Duration, writers []int, ended Duration, enders []int) {
	for range 2 + f.below(4) {
		first := Write{At: written + f.between(0, time.Second), Node: f.one(writers), Do: share, Key: f.newKey(), Len: 8}
		f.s.Workload = append(f.s.Workload, first)
		for at := ended; at == ended || f.percent(30); at += f.scale(time.Millisecond, 5*time.Second) {
			last := Write{At: at, Node: f.one(enders), Do: erase, Key: first.Key, Copies: f.below(1 + len(enders))}
			if f.percent(30) {
				last.Do, last.Len = share, 8
			}
			f.s.Workload = append(f.s.Workload, last)
		}
	}
}

// sleeper has a member miss deletions for as long as the others need to forget them. They may retire it, and restart.
func (f *fleet) sleeper() Duration {
	node, length := f.one(f.alive), 2*cleanupRound+f.long()
	others := slices.DeleteFunc(slices.Clone(f.alive), func(n int) bool { return n == node })
	if len(others) == 0 {
		return 0
	}
	f.lifetimes(f.at, f.alive, f.at+3*second+f.scale(10*time.Millisecond, 20*time.Second), others)
	f.at += 3 * second
	switch f.below(4) {
	case 0:
		f.add(Fault{At: f.at, Op: Crash, Node: node, For: length})
	case 1:
		f.add(Fault{At: f.at, Op: Pause, Node: node, For: length})
	case 2:
		f.add(Fault{At: f.at, Op: OldDisk, Node: node, Delay: length, For: second})
	default:
		f.both(Fault{At: f.at, Op: Cut, From: []int{node}, To: f.rest([]int{node}), For: length})
	}
	if f.percent(40) {
		f.s.Workload = append(f.s.Workload, Write{At: f.at + cleanupRound, Node: f.one(others), Do: retire, About: node})
	}
	if f.percent(40) {
		for i, other := range others {
			f.add(Fault{At: f.at + length - Duration(1+i)*2*second, Op: Crash, Node: other, For: second / 10})
		}
	}
	return length + second
}

// churn restarts a few nodes, or cuts their power, while deletions are being forgotten.
func (f *fleet) churn() Duration {
	const length = 2 * cleanupRound
	f.lifetimes(f.at, f.alive, f.at+f.scale(time.Second, 5*time.Second), f.alive)
	for range 1 + f.below(3) {
		f.add(Fault{At: f.within(length), Op: []Op{Crash, powerCut}[f.below(2)], Node: f.one(f.alive), For: f.scale(100*time.Millisecond, 2*time.Second)})
	}
	return length
}

// straggler has a host get only small packets, so that it takes part in cleanup while it lacks a large value.
func (f *fleet) straggler() Duration {
	node, length := []int{f.one(f.alive)}, 3*cleanupRound
	f.both(Fault{At: f.at, Op: Hole, Size: 576, From: f.rest(node), To: node, For: length})
	f.s.Workload = append(f.s.Workload, Write{At: f.at + second, Node: f.one(f.alive), Do: share, Key: f.newKey(), Len: valueMax})
	f.lifetimes(f.at-2*second, f.alive, f.at+2*second, f.alive)
	return length
}

// expiries has values with a TTL outlive some rounds of cleanup.
func (f *fleet) expiries() Duration {
	f.lifetimes(f.at, f.alive, f.at+2*second, f.alive)
	for range 1 + f.below(3) {
		ttl := f.between(time.Second, time.Duration(4*cleanupRound))
		f.s.Workload = append(f.s.Workload, Write{At: f.within(cleanupRound), Node: f.one(f.alive), Do: share, Key: f.newKey(), For: ttl})
	}
	return 2 * cleanupRound
}

// powerCuts adds cuts to some schedules of mayhem, each just before a write with copies.
func (d *drawing) powerCuts(sunny bool) {
	waiting := slices.DeleteFunc(slices.Clone(d.s.Workload), func(w Write) bool { return w.Copies == 0 })
	if sunny || d.s.Seedless || !d.s.Disks || len(waiting) == 0 || d.percent(75) {
		return
	}
	d.add(Fault{At: waiting[d.below(len(waiting))].At, Op: powerCut, Delay: 20 * second, For: d.scale(100*time.Millisecond, downMax/2), Count: d.below(3)})
}
