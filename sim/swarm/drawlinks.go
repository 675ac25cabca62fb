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
