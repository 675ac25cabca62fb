package swarm

import (
	"strconv"
	"time"
)

// narrowDrain bounds how long a narrow link takes for what it was given before the fault ended.
const narrowDrain = time.Minute

// narrowLinks gives some nodes a slow link in a sixth of the schedules, and draws so many large shared
// facts that they come in batches.
func (d *drawing) narrowLinks(sunny bool) {
	s := d.s
	if sunny || s.Nodes > 50 || !d.percent(16) {
		return
	}
	at := d.at()
	for _, n := range d.few() {
		d.add(Fault{
			At: d.between(0, time.Duration(at)), Op: Narrow, Node: n, Size: 64_000 << d.below(6),
			Delay: d.scale(10*time.Millisecond, time.Second), For: d.length(),
		})
	}
	for k := range 8 + d.below(24) {
		s.Workload = append(s.Workload, Write{At: at, Node: d.node(), Do: share, Key: "large" + strconv.Itoa(k), Len: 1<<15 + d.below(1<<15)})
		at = min(at+d.between(0, 200*time.Millisecond), s.Horizon)
	}
}

// latePaths gives a fifth of the schedules one or two of the faults of [sim.Path]: on all links, on the uplink of
// one node, or between some nodes and the rest.
func (d *drawing) latePaths() {
	if len(d.s.Faults) == 0 || !d.percent(20) {
		return
	}
	for range 1 + d.below(2) {
		f := Fault{
			At: d.at(), Op: []Op{reroute, foreignQueue, spikes, bursts}[d.below(4)],
			Delay: d.scale(20*time.Millisecond, 400*time.Millisecond), For: d.between(20*time.Second, 2*time.Minute),
		}
		switch d.below(3) {
		case 0:
			d.add(f)
		case 1:
			f.From = []int{d.node()}
			d.add(f)
		default:
			f.From = d.few()
			f.To = d.rest(f.From)
			d.both(f)
		}
	}
}
