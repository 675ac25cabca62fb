package swarm

import (
	"cmp"
	"time"
)

const (
	// overloadPercent of the seeds draw an overload.
	overloadPercent = 6
	// formedAfter is when the traffic of a new cluster is the normal one.
	formedAfter = 10 * second
	// calmFor lets a cluster calm down, and the oracle compare its traffic.
	calmFor = 65 * second
	// A limit leaves each node at least linkMin bytes a second, or coresMin. One that is roomy leaves burstRoom
	// times that, since a write goes to all members at once.
	linkMin   = 32_000 / 8
	coresMin  = 0.01
	burstRoom = 4
	// queueMin is the shortest queue of a bottleneck. It loses packets before any is late.
	queueMin = 20 * time.Millisecond
	// queueBytesMin is the least that a full link holds: four full packets. A shorter queue is a known limit.
	queueBytesMin = 6000
)

// overloaded reports whether a seed draws an overload. It has dice of its own, which leave the other kinds as they are.
func overloaded(seed Seed) bool { return newDice(seed, "overload").percent(overloadPercent) }

// overloads draws a cluster with a steady workload, which uses up to a third of a shared link or of shared
// processors. Once or twice the load does not fit for a while. Now and then a host fails meanwhile.
func (d *drawing) overloads(limits Limits) {
	s := d.s
	s.Nodes = min(4+d.below(5)+d.below(5), cmp.Or(limits.Nodes, NodesMax))
	s.Seeds, s.Disks, s.Preset = 1+d.below(min(s.Nodes, 3)), true, "LAN"
	s.Network = Network{Latency: d.between(100*time.Microsecond, time.Millisecond), Jitter: d.between(0, time.Millisecond)}
	f := &fleet{drawing: d, notice: s.bounds().Notice, at: 2 * second, alive: d.rest(nil)}
	if limits.Services || d.percent(20) {
		f.instances()
	}
	f.steadyWork()
	f.at = formedAfter + 30*second
	limit := Fault{At: f.at, Op: []Op{bottleneck, bottleneck, quota}[d.below(3)], For: forGood, Count: roomy + d.below(200)}
	if limit.Op == bottleneck {
		limit.Delay, limit.Size = d.scale(queueMin, 2*time.Second), linkMin
	} else {
		limit.Share = coresMin
	}
	fits := limit
	fits.Size, fits.Share = burstRoom*limit.Size, burstRoom*limit.Share
	d.add(fits)
	f.at += d.between(40*time.Second, 45*time.Second)
	for range 1 + d.below(2) {
		length := f.tooMuch(limit)
		if len(f.alive) >= 5 && d.percent(20) {
			f.remove(Fault{At: f.within(length), Op: Crash, Node: f.one(f.alive)})
		}
		f.at += length + calmFor
	}
	s.until(min(f.at, Duration(cmp.Or(limits.Horizon, horizonMax))))
}

// steadyWork lets each node write every few seconds, and some also send messages or change their metadata.
// The larger values travel on streams.
func (f *fleet) steadyWork() {
	every, size := []Duration{3 * second, 5 * second, 6 * second}[f.below(3)], []int{8, 8, 200, 600, 1200, 4000}[f.below(6)]
	for _, node := range f.alive {
		w := Write{At: f.within(every), Node: node, Do: share, Key: key2(node), Len: size, Every: every, Visible: true}
		if f.percent(30) {
			w.Copies = 2 + f.below(2)
		}
		f.s.Workload = append(f.s.Workload, w)
		if f.percent(25) {
			f.s.Workload = append(f.s.Workload, Write{At: f.within(every), Node: node, Do: []string{put, send}[f.below(2)], Key: "a", Len: size, Every: every})
		}
	}
}

// tooMuch draws one cause of overload, and returns how long it lasts.
func (f *fleet) tooMuch(limit Fault) Duration {
	fault := Fault{At: f.at, For: f.scale(2*time.Second, time.Minute)}
	drains := Duration(0)
	switch f.below(5) {
	case 0, 1:
		fault.Op, fault.For = standstill, f.scale(time.Second, 20*time.Second)
	case 2:
		limit.At, limit.For, limit.Count = fault.At, fault.For, 20+f.below(100)
		if limit.Op == bottleneck {
			limit.Delay = max(limit.Delay, queueBytesMin*second/Duration(linkMin*f.s.Nodes))
		}
		fault = limit
	case 3:
		fault.Op, fault.Node = throttle, f.one(f.alive)
		fault.Delay, fault.Share = f.scale(100*time.Millisecond, time.Second), f.share(0.03, 0.3)
	default:
		fault.Op, fault.Node = []Op{busyMessages, busyFacts, busyMetadata}[f.below(3)], f.one(f.alive)
		fault.For, fault.Size = f.between(3*time.Second, 12*time.Second), 8+f.below(500)
		fault.Delay = f.scale(10*time.Millisecond, 80*time.Millisecond)
		if fault.Op != busyMetadata {
			drains = fault.For
		}
	}
	f.add(fault)
	return fault.For + drains
}
