package swarm

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// fleet draws the life of a small cluster in production: a few incidents, one after another, each of which lasts
// for longer than the bounds of the guarantees. Applications write just before, during and after each.
type fleet struct {
	*drawing
	notice time.Duration // see [oracle.Bounds]
	at     Duration      // when the next incident begins
	alive  []int         // the nodes that are not gone for good
	keys   []string
}

const (
	second = Duration(time.Second)
	// forGood is the length of a fault that lasts until the liveness phase.
	forGood = Duration(24 * time.Hour)
)

// An incident returns how long it lasts.
var incidents = []func(*fleet) Duration{
	(*fleet).partition, (*fleet).partition, (*fleet).partition, (*fleet).failure, (*fleet).outage, (*fleet).outage,
	(*fleet).brokenHost, (*fleet).slowHost, (*fleet).scaleIn, (*fleet).restarts, (*fleet).lossyLinks,
	(*fleet).blip, (*fleet).lastWords,
}

func (d *drawing) fleet(limits Limits) { d.life(limits, incidents, 1) }

// life draws a fleet that has a least number of some incidents, and up to two more.
func (d *drawing) life(limits Limits, incidents []func(*fleet) Duration, least int) {
	s := d.s
	s.Nodes = min(3+d.below(3)+d.below(3), cmp.Or(limits.Nodes, NodesMax))
	s.Seeds, s.Disks = 1+d.below(min(s.Nodes, 3)), true
	d.configuration(true)
	if d.percent(35) {
		s.Buggify = []string{[]string{shortRetention, forgetSoon}[d.below(2)]}
	}
	f := &fleet{drawing: d, notice: s.bounds().Notice, at: s.Spread + 5*second, alive: d.rest(nil)}
	hasServices := limits.Services || d.percent(33)
	if hasServices {
		f.instances()
	}
	f.writes(0, f.at, f.alive)
	if hasServices && s.Preset == "LAN" {
		f.singleFailure()
	}
	for range least + d.below(3) {
		f.at += d.between(10*time.Second, 2*f.notice)
		f.writes(f.at-d.scale(time.Millisecond, 5*time.Second), f.at, f.alive)
		length := incidents[d.below(len(incidents))](f)
		f.writes(f.at, f.at+length/2, f.alive)
		f.at += length
		f.writes(f.at, f.at+d.scale(10*time.Millisecond, 5*time.Second), f.alive)
	}
	s.until(min(f.at+10*second, Duration(cmp.Or(limits.Horizon, horizonMax))))
}

// long returns a time for which the bounds of the guarantees pass, and sometimes the dead are forgotten.
func (f *fleet) long() Duration {
	if forget := f.s.bounds().Forget; forget < time.Hour && f.percent(50) {
		return Duration(forget) + f.between(f.notice, 3*f.notice)
	}
	return Duration(f.notice) + f.between(5*time.Second, 2*f.notice)
}

func (f *fleet) one(of []int) int { return of[f.below(len(of))] }

// within returns a time from the beginning of the incident on.
func (f *fleet) within(length Duration) Duration { return f.at + f.between(0, time.Duration(length)) }

// writes draws bursts of writes and deletions. Most keys are written once or twice, so that a lost write
// does not hide behind another one.
func (f *fleet) writes(from, to Duration, nodes []int) {
	for range 1 + f.below(3) {
		at, node := max(from+f.between(0, time.Duration(to-from)), 0), f.one(nodes)
		for range 1 + f.below(3) {
			w := Write{At: at, Node: node, Do: share, Len: []int{8, 8, 8, valueMax, 20_000}[f.below(5)]}
			switch {
			case len(f.keys) == 0 || f.percent(55):
				f.keys = append(f.keys, key2(len(f.keys)%100))
				w.Key = f.keys[len(f.keys)-1]
			case f.percent(60):
				w.Do, w.Len = erase, 0
				fallthrough
			default:
				w.Key = f.keys[len(f.keys)-1-f.below(1+f.below(len(f.keys)))]
			}
			f.terms(&w)
			f.s.Workload = append(f.s.Workload, w)
		}
		if f.percent(30) {
			f.s.Workload = append(f.s.Workload, Write{At: at, Node: node, Do: []string{put, send}[f.below(2)], Key: "a", Len: f.below(valueMax)})
		}
	}
}

// instances registers two services on most nodes. Some of the instances warn or fail.
func (f *fleet) instances() {
	for _, node := range f.alive {
		for _, name := range "ag" {
			w := Write{At: f.at, Node: node, Do: register, Key: fmt.Sprintf("%c0", name)}
			if f.percent(30) {
				continue
			}
			result, later := w, w
			result.Do = []string{pass, pass, pass, warn}[f.below(4)]
			later.Do, later.At = []string{pass, warn, fail, maintain, deregister}[f.below(5)], f.within(Duration(10*f.notice))
			f.s.Workload = append(f.s.Workload, w, result, later)
		}
	}
}

// restart takes a node down for a time. It may come back with an old disk or an empty one, or be replaced.
func (f *fleet) restart(at Duration, node int, down Duration) {
	fault := Fault{At: at, Op: Crash, Node: node, For: down}
	if f.percent(35) {
		fault.Op = []Op{LostDisk, OldDisk, OldDisk, Wipe, Replace}[f.below(5)]
	}
	if fault.Op == OldDisk {
		fault.Delay = f.between(0, time.Duration(at))
		fault.At -= fault.Delay
	}
	f.add(fault)
}

// forceLeave has an operator retire some nodes, once they may be dead.
func (f *fleet) forceLeave(length Duration, by, gone []int) {
	for _, about := range gone {
		if len(by) > 0 && f.percent(60) {
			f.s.Workload = append(f.s.Workload, Write{At: f.within(length/2) + length/4, Node: f.one(by), Do: retire, About: about})
		}
	}
}

// remove takes a node out of the fleet for good. The first seed stays.
func (f *fleet) remove(fault Fault) {
	if fault.Node == 1 || !slices.Contains(f.alive, fault.Node) {
		return
	}
	fault.For = forGood
	f.add(fault)
	f.alive = slices.DeleteFunc(slices.Clone(f.alive), func(n int) bool { return n == fault.Node })
	if f.percent(70) { // the others return in the end
		f.s.Leftovers = append(f.s.Leftovers, Leftover{Node: fault.Node, As: "crashed"})
	}
}

func (f *fleet) partition() Duration {
	side, length := f.half(), f.long()
	other := f.rest(side)
	f.both(Fault{At: f.at, Op: Cut, From: side, To: other, For: length})
	if f.percent(30) {
		f.forceLeave(length, side, other)
	}
	if f.percent(25) {
		f.restart(f.within(length/2), f.one(f.alive), f.scale(100*time.Millisecond, 10*time.Second))
	}
	if f.percent(15) {
		f.remove(Fault{At: f.within(length), Op: Crash, Node: f.one(f.alive)})
	}
	return length
}

func (f *fleet) failure() Duration {
	length := f.long()
	f.restart(f.at, f.one(f.alive), length)
	return length
}

// singleFailure lets the cluster come to rest, and then takes one host down. Only then do the time bounds
// of guarantees 8 and 9 apply, and few other incidents find a cluster at rest.
func (f *fleet) singleFailure() {
	const down = 20 * second // both bounds of a silent host
	f.at += Duration(f.notice) + f.between(10*time.Second, 20*time.Second)
	f.add(Fault{At: f.at, Op: Crash, Node: f.one(f.alive), For: down})
	f.at += down
}

// outage takes several hosts at once, which have written on their own for a moment. Some never return.
func (f *fleet) outage() Duration {
	hit, length := f.half(), f.long()
	if alone := f.between(0, 3*time.Second); f.percent(50) {
		f.both(Fault{At: f.at, Op: Cut, From: hit, To: f.rest(hit), For: alone + second})
		f.writes(f.at, f.at+alone, hit)
		f.at += alone
	}
	for _, node := range hit {
		if f.percent(50) {
			f.remove(Fault{At: f.at, Op: Crash, Node: node})
		} else if slices.Contains(f.alive, node) {
			f.restart(f.at, node, length)
		}
	}
	if f.percent(60) {
		f.forceLeave(length, f.rest(hit), hit)
	}
	return length
}

func (f *fleet) brokenHost() Duration {
	length := f.long()
	if f.percent(50) {
		f.halfFailure(f.at, length)
	} else {
		hosts := f.some(1+f.below(2), f.s.Nodes) // two can tell each other that they lack nothing
		f.both(Fault{At: f.at, Op: Hole, Size: 576, From: f.rest(hosts), To: hosts, For: length})
	}
	return length
}

func (f *fleet) slowHost() Duration {
	node, length := f.one(f.alive), f.long()
	fault := Fault{At: f.at, Op: []Op{Pause, Slow, Narrow}[f.below(3)], Node: node, For: length}
	if fault.Op != Pause {
		fault.Delay, fault.Size = f.scale(10*time.Millisecond, 300*time.Millisecond), 8000<<f.below(4)
	}
	f.add(fault)
	for k := range f.below(12) {
		f.s.Workload = append(f.s.Workload, Write{At: f.at + second, Node: node, Do: share, Key: fmt.Sprint("large", k), Len: 1 << 16})
	}
	return length
}

func (f *fleet) scaleIn() Duration {
	for _, node := range f.half() {
		f.remove(Fault{At: f.within(5 * second), Op: Leave, Node: node, Delay: 3 * second})
	}
	return 10 * second
}

// restarts restarts all nodes, at once or one after another.
func (f *fleet) restarts() Duration {
	every := []Duration{0, second, 5 * second}[f.below(3)]
	for i, node := range f.alive {
		f.restart(f.at+Duration(i)*every, node, f.scale(100*time.Millisecond, 5*time.Second))
	}
	return Duration(len(f.alive))*every + 5*second
}

// blip cuts a host off, or takes its large packets, for so short a time that no message may be lost.
func (f *fleet) blip() Duration {
	length := f.between(5*time.Second, 20*time.Second)
	f.both(Fault{At: f.at, Op: []Op{Cut, Hole}[f.below(2)], Size: 576, To: []int{f.one(f.alive)}, For: length})
	for range 3 {
		f.s.Workload = append(f.s.Workload, Write{At: f.within(length / 2), Node: f.one(f.alive), Do: send, Len: f.below(2 * valueMax)})
	}
	f.at += length
	return Duration(f.notice)
}

// lastWordsKey begins the keys of lastWords.
const lastWordsKey = "gone"

// lastWords has a host delete a value that only it has got, and vanish as soon as the deletion is confirmed. The
// writer returns when all have forgotten both hosts, and the deletion.
func (f *fleet) lastWords() Duration {
	if len(f.alive) < 5 {
		return f.outage()
	}
	const ms = Duration(time.Millisecond)
	pair, key, length := f.alive[len(f.alive)-2:], fmt.Sprint(lastWordsKey, f.next), Duration(5*f.notice)
	f.both(Fault{At: f.at, Op: Cut, From: pair, To: f.rest(pair), For: 100 * ms})
	f.s.Workload = append(f.s.Workload, Write{At: f.at + ms, Node: pair[0], Do: share, Key: key}, Write{At: f.at + 101*ms, Node: pair[1], Do: erase, Key: key, Copies: len(f.alive) - 1})
	f.add(Fault{At: f.at + 50*ms, Op: Crash, Node: pair[0], For: length})
	f.remove(Fault{At: f.at + 101*ms + f.scale(2*time.Millisecond, 100*time.Millisecond), Op: Crash, Node: pair[1]})
	for _, node := range pair {
		f.s.Workload = append(f.s.Workload, Write{At: f.at + length/4, Node: 1, Do: retire, About: node})
	}
	if f.percent(50) {
		for _, node := range f.rest(pair) {
			f.add(Fault{At: f.at + length*3/4 + Duration(node)*second, Op: Crash, Node: node, For: 100 * ms})
		}
	}
	return length
}

func (f *fleet) lossyLinks() Duration {
	f.add(Fault{At: f.at, Op: Loss, Share: f.share(0.1, 0.5), For: 10 * second})
	f.add(Fault{At: f.at, Op: Slowness, Delay: f.scale(time.Millisecond, 500*time.Millisecond), For: 10 * second})
	return 10 * second
}
