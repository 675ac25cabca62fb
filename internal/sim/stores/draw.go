package stores

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/sim/swarm"
)

// Draw returns the plan of a seed.
func Draw(seed swarm.Seed) *Plan {
	d := drawing{rand.New(rand.NewPCG(uint64(seed), 0x706c616e)), &Plan{Seed: seed}} // "plan"
	d.shape()
	d.work()
	d.faults()
	if d.percent(30) {
		d.parts()
		d.Together = d.percent(50)
	}
	if d.percent(10) {
		d.crashLoop()
	}
	slices.SortStableFunc(d.Acts, func(a, b Act) int { return cmp.Compare(a.At, b.At) })
	return d.Plan
}

// formed is when the first acts happen. In nearly all runs the nodes have met each other by then.
const formed = swarm.Duration(20 * time.Second)

// drawing is a plan in the making.
type drawing struct {
	*rand.Rand
	*Plan
}

func (d *drawing) below(n int) int    { return draw.Below(d.Rand, n) }
func (d *drawing) percent(p int) bool { return d.below(100) < p }
func (d *drawing) node() int          { return 1 + d.below(d.Nodes) }
func (d *drawing) at() swarm.Duration { return formed + d.within(time.Duration(d.Horizon-formed)) }

func (d *drawing) within(most time.Duration) swarm.Duration {
	return swarm.Duration(draw.Within(d.Rand, most).Round(time.Millisecond))
}

func (d *drawing) shape() {
	d.Nodes = 3 + d.below(3)
	d.Payload = []int{1000, 1056, 1056, 1400}[d.below(4)]
	d.Horizon = swarm.Duration(time.Duration(1+d.below(10)) * time.Minute)
	d.Offline = swarm.Duration(time.Hour)
	if d.Short = d.Seed%5 == 0; d.Short {
		d.Offline = swarm.Duration(time.Minute)
	}
	if d.Short || d.Seed%2 == 0 {
		d.Graves = 1000
	}
	if d.Seed/7%2 == 0 {
		d.Records = 4
	}
	if d.Records > 0 && d.Graves > 0 && d.Seed%3 == 0 { // the exceptions of guarantee 2 would apply without graves
		d.Records = 1
	}
	if d.percent(80) {
		d.Loss = d.below(40)
	}
	if d.percent(50) {
		d.Twice = d.below(30)
	}
	if d.percent(50) {
		d.Late, d.Delay = d.below(30), d.within(time.Duration(d.Horizon))
		if d.percent(50) { // so late that the other node has changed meanwhile
			d.Delay = d.within(5 * time.Second)
		}
	}
}

// work draws writes of a few keys, now and then large ones: few of them fit a
// datagram.
func (d *drawing) work() {
	keys := 1 + d.below(4)
	if d.percent(50) {
		keys = 6 + d.below(6)
	}
	deletes, races := 10+d.below(40), 0
	if d.percent(50) {
		races = d.below(100)
	}
	for range 20 + d.below(280) {
		a := Act{At: d.at(), Do: Put, Node: d.node(), Key: fmt.Sprintf("k%d", d.below(keys))}
		switch {
		case d.percent(deletes):
			a.Do = Delete
		case d.percent(20):
			a.Len = d.below(1000)
		case d.percent(10):
			a.TTL = 1 + d.within(2*time.Minute)
		case d.percent(10):
			a.Lease = true
		}
		d.Acts = append(d.Acts, a)
		if d.percent(races) {
			d.race(a)
		}
	}
}

// race makes a second node write the same key before it can have heard of the first write: a value
// if the first one deletes, and a deletion otherwise.
func (d *drawing) race(first Act) {
	a := Act{At: first.At + d.within(2*latencyMax), Do: Delete, Node: d.node(), Key: first.Key}
	if first.Do == Delete {
		a.Do = Put
	}
	d.Acts = append(d.Acts, a)
}

// parts draws what is done to a counter, a set of a few elements, and a register.
func (d *drawing) parts() {
	for range 5 + d.below(20) {
		a := Act{At: d.at(), Node: d.node(), Lease: d.percent(10)}
		switch d.below(4) {
		case 0:
			a.Do, a.Key = Count, "counter"
		case 1:
			a.Do, a.Key = Assign, "register"
		case 2:
			a.Do, a.Key, a.Text = Remove, "set", fmt.Sprintf("e%d", d.below(3))
		default:
			a.Do, a.Key, a.Text = Add, "set", fmt.Sprintf("e%d", d.below(3))
		}
		d.Acts = append(d.Acts, a)
		if d.percent(30) { // a second node does the same, and knows nothing of the first
			a.At, a.Node = a.At+d.within(2*latencyMax), d.node()
			d.Acts = append(d.Acts, a)
		}
	}
}

func (d *drawing) faults() {
	for range d.below(5) {
		a := Act{At: d.at(), Do: Cut, For: d.within(time.Duration(d.Horizon))}
		for n := 1; n <= d.Nodes; n++ {
			if d.percent(50) {
				a.Side = append(a.Side, n)
			}
		}
		d.Acts = append(d.Acts, a)
	}
	if d.percent(50) {
		for n := 1; n <= d.Nodes; n++ {
			d.Acts = append(d.Acts, Act{Do: Skew, Node: n, Skew: d.within(time.Duration(2*skewMax)) - skewMax})
		}
		// A node without its memory dates writes by its own clock until it hears from another one.
		// If its clock is slow, they may be older than deletions that the others have forgotten.
		return
	}
	if d.percent(10) && d.Graves > 0 { // a clock that is very wrong, until it is set
		a := Act{At: d.at(), Do: Skew, Node: d.node(), Skew: swarm.Duration(time.Hour) + d.within(time.Hour)}
		d.Acts = append(d.Acts, a, Act{At: a.At + d.within(time.Minute), Do: Skew, Node: a.Node})
	}
	for range d.below(4) {
		a := Act{At: d.at(), Do: Crash, Node: d.node(), For: d.within(time.Minute)}
		if d.percent(30) {
			a.Do = Wipe
		}
		d.Acts = append(d.Acts, a)
		for range d.below(4) {
			d.Acts = append(d.Acts, Act{At: d.at(), Do: Save, Node: a.Node})
		}
	}
	if d.percent(20) {
		d.restore()
	}
}

// restore makes a node start from an old disk, and write while it cannot reach others. Neither
// these writes nor those that the disk lacks may be lost.
func (d *drawing) restore() {
	a := Act{At: d.at(), Do: Restore, Node: d.node(), For: d.within(10 * time.Second)}
	saved := Act{At: formed + d.within(time.Duration(a.At-formed)), Do: Save, Node: a.Node}
	cut := Act{At: a.At, Do: Cut, Side: []int{a.Node}, For: a.For + d.within(time.Minute)}
	d.Acts = append(d.Acts, saved, a, cut)
	for range 1 + d.below(5) {
		d.Acts = append(d.Acts, Act{
			At: a.At + a.For + d.within(time.Duration(cut.For-a.For)), Do: Put, Node: a.Node, Key: fmt.Sprintf("k%d", d.below(4)),
		})
	}
}

// crashLoop makes a node restart so often that it closes epochs.
func (d *drawing) crashLoop() {
	node := d.node()
	d.Epochs = 1
	for range 8 {
		at := d.at()
		d.Acts = append(d.Acts, Act{At: at, Do: Save, Node: node}, Act{At: at, Do: Crash, Node: node, For: d.within(5 * time.Second)})
	}
}

// skewMax is how wrong a clock may be, either way.
const skewMax = swarm.Duration(10 * time.Minute)
