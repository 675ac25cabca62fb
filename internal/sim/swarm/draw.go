package swarm

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
)

// Limits bound what is drawn.
type Limits struct {
	Nodes   int           // at most; 0: drawn, up to NodesMax
	Horizon time.Duration // at most; 0: half an hour
	// Services makes the nodes of every schedule agents with services; otherwise a third of the schedules.
	Services bool
	// Ordinary admits only schedules with the conditions for which hearsay is tuned; see "Ordinary conditions" in the package comment.
	Ordinary bool
}

const (
	horizonMin   = 2 * time.Minute
	horizonSmall = 5 * time.Minute
	horizonMax   = 30 * time.Minute
	// downMax is the longest time for which a node is down, so that it is back before the end of
	// the shortest run.
	downMax = time.Minute
)

// drawing is a schedule in the making.
type drawing struct {
	dice
	s    *Schedule
	next int // id of the next fault
}

// Draw returns the schedule of a seed: always the same under the same limits. If it must be ordinary and is not, Draw
// goes on with other seeds that follow from the first. The result then has the seed that gave it.
func Draw(seed Seed, limits Limits) *Schedule {
	s := drawAny(seed, limits)
	for limits.Ordinary && !s.isOrdinary() {
		s = drawAny(Seed(draw.Mix(uint64(s.Seed)+1)>>16), limits)
	}
	return s
}

func drawAny(seed Seed, limits Limits) *Schedule {
	if overloaded(seed) {
		return drawKind(seed, limits, (*drawing).overloads)
	}
	if stored(seed) {
		return drawKind(seed, limits, (*drawing).storage)
	}
	if starting(seed) {
		return drawKind(seed, limits, (*drawing).firstStarts)
	}
	if losesHolders(seed) && !limits.Services {
		return drawKind(seed, limits, (*drawing).lostHolders)
	}
	return drawKind(seed, limits, (*drawing).failures)
}

// drawKind returns a schedule of one kind.
func drawKind(seed Seed, limits Limits, kind func(*drawing, Limits)) *Schedule {
	d := &drawing{dice: newDice(seed, "schedule"), s: &Schedule{Seed: seed}, next: 1}
	kind(d, limits)
	d.s.Network.Refuse = d.percent(50)
	if d.percent(30) {
		d.s.Zones = 2 + d.below(2)
	}
	d.apart("plain writes").plainWrites()
	slices.SortStableFunc(d.s.Workload, func(a, b Write) int { return cmp.Compare(a.At, b.At) })
	slices.SortStableFunc(d.s.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
	return d.s
}

// failures draws a fleet or mayhem.
func (d *drawing) failures(limits Limits) {
	if d.percent(50) {
		d.fleet(limits)
	} else {
		d.mayhem(limits)
	}
	d.apart("late paths").latePaths()
	d.apart("direct messages").directs()
}

// mayhem draws extreme settings, and faults of many kinds that overlap.
func (d *drawing) mayhem(limits Limits) {
	d.cluster(limits)
	d.s.Disks = d.percent(85)
	sunny := d.percent(10)
	d.configuration(sunny)
	d.workload()
	if !sunny {
		d.faults()
		d.leftovers()
	}
	d.apart("messages").talk(sunny)
	d.apart("shared facts").common(sunny)
	d.apart("services").services(limits.Services)
	d.apart("links").narrowLinks(sunny)
	d.apart("half failures").halfFailures(sunny)
	d.apart("power").powerCuts(sunny)
}

// apart returns a drawing with a random generator of its own, so that the rest of the schedule does not depend on it.
func (d *drawing) apart(purpose string) *drawing {
	next := 1
	for _, f := range d.s.Faults {
		next = max(next, f.ID+1)
	}
	return &drawing{dice: newDice(d.s.Seed, purpose), s: d.s, next: next}
}

// cluster draws the number of nodes and the horizon. Most runs are small and short: they find as much as large
// ones, in a tenth of the time.
func (d *drawing) cluster(limits Limits) {
	n, longest := 2+d.below(6), min(cmp.Or(limits.Horizon, horizonMax), horizonSmall)
	if d.percent(20) {
		n, longest = 2<<d.below(5), cmp.Or(limits.Horizon, horizonMax)
		n = min(n+d.below(n), 50)
		if d.percent(4) {
			n = 100
		}
	}
	if limits.Nodes > 0 && n > limits.Nodes {
		n = 2 + d.below(max(limits.Nodes-1, 1))
	}
	d.s.Nodes = min(n, NodesMax)
	d.s.Seeds = 1 + d.below(min(n, 3))
	horizon := d.scale(min(horizonMin, longest), longest)
	if n > 50 { // keeps the run about as cheap as those of smaller clusters
		horizon = min(horizon, Duration(5*time.Minute))
	}
	d.s.Horizon = Duration(time.Duration(horizon).Round(time.Second))
}

func (d *drawing) configuration(sunny bool) {
	s := d.s
	s.Preset = []string{"LAN", "LAN", "LAN", "WAN", "Local"}[d.below(5)]
	s.Network = Network{Latency: d.between(100*time.Microsecond, time.Millisecond), Jitter: d.between(0, time.Millisecond)}
	if s.Preset == "WAN" {
		s.Network = Network{Latency: d.between(0, 30*time.Millisecond), Jitter: d.between(10*time.Millisecond, 100*time.Millisecond)}
	}
	s.Spread = []Duration{0, d.between(0, time.Second), d.between(0, 20*time.Second)}[d.below(3)]
	if sunny {
		return
	}
	if d.percent(30) {
		s.Network.Loss = d.share(0, 0.3)
	}
	if d.percent(30) {
		s.Network.Duplicate = d.share(0, 0.2)
	}
	if d.percent(50) {
		for _, b := range sites {
			if d.percent(25) && (b.name != tightMembers || d.percent(50)) {
				s.Buggify = append(s.Buggify, b.name)
			}
		}
	}
}

// The acts of a workload.
const (
	put    = "put"
	remove = "delete"
	retire = "retire"
)

// valueMax keeps all metadata of an owner within one frame, which package check relies on. It still
// allows values that are too large for a datagram.
const valueMax = 2000

func (d *drawing) workload() {
	s := d.s
	count := d.below(40)
	for range count {
		w := Write{At: d.at(), Node: d.node(), Do: put, Key: string(rune('a' + d.below(8)))}
		switch {
		case d.percent(25):
			w.Do = remove
		case d.percent(8):
			w.Do, w.Key, w.About = retire, "", d.node()
		case d.percent(20):
			w.Len = d.below(valueMax)
		default:
			w.Len = d.below(64)
		}
		s.Workload = append(s.Workload, w)
	}
	if d.percent(6) { // enough deletions for a new generation
		at, node := d.at(), d.node()
		for range 80 {
			s.Workload = append(s.Workload,
				Write{At: at, Node: node, Do: put, Key: "z", Len: 8},
				Write{At: at + 1, Node: node, Do: remove, Key: "z"})
			at += Duration(100 * time.Millisecond)
		}
	}
	if d.percent(6) { // many keys, then many deletions
		at, node := d.at(), d.node()
		for k := range 70 {
			s.Workload = append(s.Workload, Write{At: at, Node: node, Do: put, Key: key2(k), Len: 4})
		}
		at = max(at, d.at())
		for k := range 70 {
			s.Workload = append(s.Workload, Write{At: at + Duration(k), Node: node, Do: remove, Key: key2(k)})
		}
	}
}

func key2(k int) string { return string([]byte{'k', '0' + byte(k/10), '0' + byte(k%10)}) }

func (d *drawing) at() Duration     { return d.between(0, time.Duration(d.s.Horizon)) }
func (d *drawing) node() int        { return 1 + d.below(d.s.Nodes) }
func (d *drawing) half() []int      { return d.some(1+d.below(max(d.s.Nodes-1, 1)), d.s.Nodes) }
func (d *drawing) few() []int       { return d.some(1+d.below(max(d.s.Nodes/10, 1)), d.s.Nodes) }
func (d *drawing) length() Duration { return d.scale(time.Second, 4*time.Minute) }
