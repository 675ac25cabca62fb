package swarm

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// storagePercent is the share of the seeds that draw incidents of disks and of cleanup.
const storagePercent = 20

// stored reports whether a seed draws those. It has dice of its own, which leave the other kinds as they are.
func stored(seed Seed) bool { return newDice(seed, "storage").percent(storagePercent) }

var storageIncidents = []func(*fleet) Duration{
	(*fleet).blackout, (*fleet).blackout, (*fleet).blackout, (*fleet).sickDisk, (*fleet).rot,
	(*fleet).sleeper, (*fleet).sleeper, (*fleet).sleeper, (*fleet).churn, (*fleet).churn, (*fleet).straggler, (*fleet).expiries,
	(*fleet).lastWords, (*fleet).restarts, (*fleet).split, (*fleet).split, (*fleet).wrongClocks, (*fleet).rewind,
}

// storage draws a fleet whose incidents are about what nodes save, and what they forget.
func (d *drawing) storage(limits Limits) {
	incidents, pilesUp := storageIncidents, d.apart("tombstones").percent(15)
	if pilesUp {
		incidents = slices.Concat(incidents, slices.Repeat([]func(*fleet) Duration{(*fleet).pileUp}, len(incidents)))
	}
	d.life(limits, incidents, 2)
	if d.percent(30) || pilesUp {
		d.s.Buggify = append(d.s.Buggify, recordsFew)
	}
	hasLastWords := slices.ContainsFunc(d.s.Workload, func(w Write) bool { return strings.HasPrefix(w.Key, lastWordsKey) })
	if d.percent(40) && !hasLastWords { // their value would return; see guarantee 2
		d.s.Buggify = append(d.s.Buggify, forgottenNone)
		for i := range d.s.Workload {
			d.s.Workload[i].Lease = false // a deleted one may return then, by an exception of guarantee 2
		}
	}
}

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
	if f.percent(40) { // so that saves fail
		length += Duration(2 * hangLimit)
	}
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
		if f.percent(45) { // the hashes that nodes compare leave out values with a TTL
			first.For = forGood
		}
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

// rewrites has a node write one key so often that the records outnumber the keys.
func (f *fleet) rewrites(node int) {
	key := f.newKey()
	for i := range 2 * len(f.keys) {
		f.s.Workload = append(f.s.Workload, Write{At: f.at + Duration(i-1)*second/2, Node: node, Do: share, Key: key, Len: 8})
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
	unseen := Write{At: f.at + Duration(time.Millisecond), Node: node, Do: share, Key: f.keys[len(f.keys)-1]}
	if f.percent(40) {
		f.rewrites(f.one(others))
	}
	switch f.below(5) {
	case 0:
		f.add(Fault{At: f.at, Op: Crash, Node: node, For: length})
	case 1:
		f.add(Fault{At: f.at, Op: Pause, Node: node, For: length})
	case 2:
		f.add(Fault{At: f.at, Op: OldDisk, Node: node, Delay: length, For: second})
	default:
		f.both(Fault{At: f.at, Op: Cut, From: []int{node}, To: f.rest([]int{node}), For: length})
		f.s.Workload = append(f.s.Workload, unseen) // the others delete its key without knowing of it
	}
	if f.percent(60) {
		f.s.Workload = append(f.s.Workload, Write{At: f.at + cleanupRound, Node: f.one(others), Do: retire, About: node})
	}
	if f.percent(40) {
		for i, other := range others {
			f.add(Fault{At: f.at + length - Duration(1+i)*2*second, Op: Crash, Node: other, For: second / 10})
		}
	}
	return length + second
}

// pileUp ends more keys than are left while a member is away. The others stop waiting for that member if it has
// crashed, or after lostAfter.
func (f *fleet) pileUp() Duration {
	node, length := f.one(f.alive), 3*cleanupRound
	others := slices.DeleteFunc(slices.Clone(f.alive), func(n int) bool { return n == node })
	if len(others) == 0 {
		return 0
	}
	if f.percent(50) {
		length += Duration(lostAfter)
	}
	f.lifetimes(f.at, f.alive, f.at+20*second, others)
	f.at += 3 * second
	for i := range len(f.keys) + 2 {
		w := Write{At: f.at + 15*second + Duration(i)*second/10, Node: f.one(others), Do: share, Key: fmt.Sprint("brief", f.next, "-", i), Len: 8}
		if f.percent(50) {
			w.For = 5 * second
		} else {
			f.s.Workload = append(f.s.Workload, Write{At: w.At + 5*second, Node: w.Node, Do: erase, Key: w.Key})
		}
		f.s.Workload = append(f.s.Workload, w)
	}
	switch f.below(4) {
	case 0:
		f.restart(f.at, node, length)
	case 1:
		f.add(Fault{At: f.at - 3*second, Op: OldDisk, Node: node, Delay: 3 * second, For: length})
	default:
		side := []int{node}
		if f.percent(40) { // the side that ends the keys may be the smaller one
			side = f.half()
		}
		f.both(Fault{At: f.at, Op: Cut, From: side, To: f.rest(side), For: length})
		f.s.Workload = append(f.s.Workload, Write{At: f.at + second, Node: node, Do: share, Key: f.newKey(), Len: 8})
	}
	return length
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

// split parts the cluster while it has something to forget, and both sides hold leases. Nodes may restart on their side.
func (f *fleet) split() Duration {
	side, length := f.half(), 3*cleanupRound
	other := f.rest(side)
	if len(other) == 0 {
		return 0
	}
	if len(side) < len(other) && f.percent(70) { // the larger side goes on with its cleanup
		side, other = other, side
	}
	f.lifetimes(f.at, f.alive, f.at+2*second, f.alive)
	for _, hosts := range [][]int{side, other} {
		f.s.Workload = append(f.s.Workload,
			Write{At: f.at, Node: f.one(hosts), Do: share, Key: f.newKey(), Lease: true},
			Write{At: f.at, Node: f.one(f.alive), Do: share, Key: f.newKey(), For: f.between(time.Second, time.Duration(length))})
	}
	f.at += f.between(2*time.Second, time.Duration(cleanupRound))
	f.both(Fault{At: f.at, Op: Cut, From: side, To: other, For: length})
	f.lifetimes(f.at-second, f.alive, f.at+5*second, f.alive)
	if f.percent(70) {
		at := f.within(cleanupRound)
		for _, node := range side {
			if slices.Contains(f.alive, node) {
				f.add(Fault{At: at, Op: Crash, Node: node, For: second})
			}
		}
	}
	return length
}

// wrongClocks sets the clocks of up to half of the hosts ahead for a while, so that values expire too soon there. These hosts may be cut off.
func (f *fleet) wrongClocks() Duration {
	hosts, length := f.some(max(f.s.Nodes/2, 1), f.s.Nodes), 3*cleanupRound
	for range 2 {
		ttl := length + f.between(0, time.Minute)
		f.s.Workload = append(f.s.Workload, Write{At: f.at, Node: f.one(f.alive), Do: share, Key: f.newKey(), For: ttl})
	}
	for _, node := range hosts {
		f.add(Fault{At: f.at + second, Op: Skew, Node: node, Count: skewMax / 2})
		f.add(Fault{At: f.at + length - 10*second, Op: Skew, Node: node})
	}
	if f.percent(40) {
		f.both(Fault{At: f.at + second, Op: Cut, From: hosts, To: f.rest(hosts), For: length})
	}
	f.lifetimes(f.at, f.alive, f.at+length-15*second, f.alive)
	return length
}

// rewind starts a host in an epoch that it has used. It waits for copies before it notices that, and afterwards.
func (f *fleet) rewind() Duration {
	node, alone := f.one(f.alive), f.between(2*time.Second, 10*time.Second)
	f.durable(f.at, node)
	f.at += second
	f.add(Fault{At: f.at, Op: Rollback, Node: node, Count: 1, For: second})
	f.both(Fault{At: f.at, Op: Cut, From: []int{node}, To: f.rest([]int{node}), For: alone})
	f.s.Workload = append(f.s.Workload, Write{At: f.at + second*3/2, Node: node, Do: share, Key: f.newKey(), Copies: 1})
	for range 3 {
		f.durable(f.at+alone+f.between(0, 15*time.Second), node)
	}
	return alone + 15*second
}

// powerCuts adds cuts to some schedules of mayhem, each just before a write.
func (d *drawing) powerCuts(sunny bool) {
	waiting := slices.DeleteFunc(slices.Clone(d.s.Workload), func(w Write) bool { return w.Do != share && w.Do != erase })
	if sunny || d.s.Seedless || !d.s.Disks || len(waiting) == 0 || d.percent(75) {
		return
	}
	d.add(Fault{At: waiting[d.below(len(waiting))].At, Op: powerCut, Delay: 20 * second, For: d.scale(100*time.Millisecond, downMax/2), Count: d.below(3)})
}
