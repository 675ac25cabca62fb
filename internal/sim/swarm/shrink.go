package swarm

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"math"
	"slices"
	"time"
)

// Shrinking bounds the work of [Shrink].
type Shrinking struct {
	Runs    int                     // at most; 0: 2,000
	Options Options                 // of each run
	Step    func(runs, size int)    // if set, told after each try: how many, and the least size so far
	run     func(*Schedule) *Result // for tests
}

const shrinkRuns = 2000

// shrinker makes a schedule smaller while the same invariant fails.
type shrinker struct {
	ctx  context.Context
	opts Shrinking
	want string // the invariant
	best *Schedule
	last *Result
	runs int
}

// Shrink returns a smaller schedule that violates the same invariant, and its result. It leaves
// out faults, sites, acts and leftovers by delta debugging (Zeller, Hildebrandt, TSE 2002), then
// shortens what is left, takes nodes away, and resets options to their defaults. It ends with the
// context, and returns what it has.
func Shrink(ctx context.Context, s *Schedule, found *Result, opts Shrinking) (*Schedule, *Result, int) {
	opts.Runs = cmp.Or(opts.Runs, shrinkRuns)
	h := &shrinker{ctx: ctx, opts: opts, want: found.Found().Invariant, best: s.clone(), last: found}
	h.horizon()
	for before := -1; before != h.best.weight() && !h.spent(); {
		before = h.best.weight()
		ddmin(h, 0, func(s *Schedule) *[]Fault { return &s.Faults })
		ddmin(h, 0, func(s *Schedule) *[]Write { return &s.Workload })
		ddmin(h, 0, func(s *Schedule) *[]string { return &s.Buggify })
		ddmin(h, 0, func(s *Schedule) *[]Leftover { return &s.Leftovers })
		h.amounts()
		h.nodes()
		h.horizon()
		h.defaults()
	}
	h.best.Found = h.last.Found()
	return h.best, h.last, h.runs
}

func (s *Schedule) clone() *Schedule {
	c := new(Schedule)
	if err := json.Unmarshal(s.Encode(), c); err != nil {
		panic(err) // it was just encoded
	}
	return c
}

// weight counts the parts that shrinking may remove.
func (s *Schedule) weight() int {
	w := 1000*s.Size() + 1000*len(s.Buggify) + 100*s.Nodes + int(time.Duration(s.Horizon)/time.Second)
	for i := range s.Faults {
		w += len(s.Faults[i].From) + len(s.Faults[i].To)
	}
	return w
}

func (h *shrinker) spent() bool { return h.runs >= h.opts.Runs || h.ctx.Err() != nil }

// try keeps a candidate if it still fails in the same way. A core without a seed may fail for that
// reason alone, so a schedule never loses it.
func (h *shrinker) try(candidate *Schedule) bool {
	if h.spent() || candidate.Validate() != nil || candidate.leavesBehind(0) && !h.best.leavesBehind(0) {
		return false
	}
	h.runs++
	var res *Result
	if h.opts.run != nil {
		res = h.opts.run(candidate)
	} else {
		res, _ = Run(candidate, h.opts.Options) // it is valid
	}
	f := res.Found()
	smaller := f != nil && f.Invariant == h.want
	if smaller {
		h.best, h.last = candidate, res
	}
	if h.opts.Step != nil {
		h.opts.Step(h.runs, h.best.Size())
	}
	return smaller
}

// edit tries the best schedule with a change.
func (h *shrinker) edit(change func(*Schedule)) bool {
	c := h.best.clone()
	change(c)
	return !bytes.Equal(c.Encode(), h.best.Encode()) && h.try(c)
}

// ddmin leaves out parts of a list, the larger the better, but keeps a least number of items.
func ddmin[T any](h *shrinker, least int, list func(*Schedule) *[]T) {
	for size := len(*list(h.best)); size >= 1; size = (size + 1) / 2 {
		for at := 0; at < len(*list(h.best)); {
			end := min(at+size, len(*list(h.best)))
			left := len(*list(h.best)) - (end - at)
			if left < least || !h.edit(func(s *Schedule) { *list(s) = slices.Delete(*list(s), at, end) }) {
				at = end
			}
		}
		if size == 1 {
			return
		}
	}
}

// amounts simplifies faults and acts. It halves durations and sizes, rounds times, raises shares to
// 1, and makes faults hit fewer links.
func (h *shrinker) amounts() {
	for i := range h.best.Faults {
		for h.edit(func(s *Schedule) { s.Faults[i].For = rounded(s.Faults[i].For / 2) }) && h.best.Faults[i].For > second {
		}
		for h.edit(func(s *Schedule) { s.Faults[i].Delay = rounded(s.Faults[i].Delay / 2) }) && h.best.Faults[i].Delay > Duration(time.Millisecond) {
		}
		h.edit(func(s *Schedule) { s.Faults[i].Share = math.Ceil(s.Faults[i].Share) })
		h.edit(func(s *Schedule) { s.Faults[i].For, s.Faults[i].At = rounded(s.Faults[i].For), rounded(s.Faults[i].At) })
		ddmin(h, 1, func(s *Schedule) *[]int { return &s.Faults[i].From }) // an empty list means all nodes
		ddmin(h, 1, func(s *Schedule) *[]int { return &s.Faults[i].To })
	}
	for i := range h.best.Workload {
		h.edit(func(s *Schedule) { s.Workload[i].Len = min(s.Workload[i].Len, 1) })
		h.edit(func(s *Schedule) { s.Workload[i].Ordered = false })
		h.edit(func(s *Schedule) { s.Workload[i].For = 0 })
		h.edit(func(s *Schedule) { s.Workload[i].Lease, s.Workload[i].Visible = false, false })
		h.edit(func(s *Schedule) { s.Workload[i].Sync = false })
		for h.best.Workload[i].Count > 1 && h.edit(func(s *Schedule) { s.Workload[i].Count /= 2 }) {
		}
		for h.best.Workload[i].Len > 1 && h.edit(func(s *Schedule) { s.Workload[i].Len /= 2 }) {
		}
	}
}

// rounded returns a duration with fewer digits.
func rounded(d Duration) Duration {
	v := time.Duration(d)
	switch {
	case v > 10*time.Second:
		return Duration(v.Round(time.Second))
	case v > time.Second:
		return Duration(v.Round(100 * time.Millisecond))
	case v > time.Millisecond:
		return Duration(v.Round(time.Millisecond))
	}
	return d
}

// nodes takes nodes away, the last ones first, many at a time if it can.
func (h *shrinker) nodes() {
	for size := h.best.Nodes / 2; size >= 1; size /= 2 {
		for h.best.Nodes > size && h.edit(func(s *Schedule) { s.drop(s.Nodes-size+1, s.Nodes) }) {
		}
	}
	for n := h.best.Nodes; n >= 1; n-- {
		h.edit(func(s *Schedule) { s.drop(n, n) })
	}
}

// drop takes the nodes from first to last out of a schedule; those after them
// move up.
func (s *Schedule) drop(first, last int) {
	gone := func(n int) bool { return n >= first && n <= last }
	moved := func(n int) int {
		if n > last {
			return n - (last - first + 1)
		}
		return n
	}
	s.Nodes -= last - first + 1
	s.Seeds = max(min(s.Seeds, s.Nodes), 1)
	list := func(nodes []int) []int {
		nodes = slices.DeleteFunc(nodes, gone)
		for i := range nodes {
			nodes[i] = moved(nodes[i])
		}
		return nodes
	}
	emptied := func(nodes []int) bool { // such a list would mean all nodes
		return len(nodes) > 0 && len(list(slices.Clone(nodes))) == 0
	}
	s.Faults = slices.DeleteFunc(s.Faults, func(f Fault) bool { return gone(f.Node) || emptied(f.From) || emptied(f.To) })
	for i := range s.Faults {
		f := &s.Faults[i]
		f.Node, f.From, f.To = moved(f.Node), list(f.From), list(f.To)
	}
	s.Workload = slices.DeleteFunc(s.Workload, func(w Write) bool { return gone(w.Node) || gone(w.About) && w.About > 0 })
	for i := range s.Workload {
		s.Workload[i].Node, s.Workload[i].About = moved(s.Workload[i].Node), moved(s.Workload[i].About)
	}
	s.Leftovers = slices.DeleteFunc(s.Leftovers, func(l Leftover) bool { return gone(l.Node) })
	for i := range s.Leftovers {
		s.Leftovers[i].Node = moved(s.Leftovers[i].Node)
	}
}

// horizon ends the safety phase soon after the violation, and shortens it further for as long as
// the violation remains.
func (h *shrinker) horizon() {
	if at := Duration(time.Duration(h.last.Found().At).Truncate(time.Second)) + Duration(time.Second); at < h.best.Horizon {
		h.edit(func(s *Schedule) { s.until(at) })
	}
	for h.best.Horizon > Duration(10*time.Second) && h.edit(func(s *Schedule) { s.until(rounded(s.Horizon / 2)) }) {
	}
	for h.best.Horizon > Duration(10*time.Second) && h.edit(func(s *Schedule) { s.until(rounded(s.Horizon * 9 / 10)) }) {
	}
}

// until sets the horizon and drops what would happen after it.
func (s *Schedule) until(horizon Duration) {
	s.Horizon = horizon
	s.Faults = slices.DeleteFunc(s.Faults, func(f Fault) bool { return f.At >= horizon })
	s.Workload = slices.DeleteFunc(s.Workload, func(w Write) bool { return w.At >= horizon })
}

// defaults resets options to their defaults.
func (h *shrinker) defaults() {
	for _, usual := range []func(*Schedule){
		func(s *Schedule) { s.Network.Loss = 0 },
		func(s *Schedule) { s.Network.Duplicate = 0 },
		func(s *Schedule) { s.Spread = 0 },
		func(s *Schedule) { s.Zones = 0 },
		func(s *Schedule) { s.Seeds = 1 },
		func(s *Schedule) { s.Preset = "LAN" },
		func(s *Schedule) {
			s.Network.Latency, s.Network.Jitter = Duration(500*time.Microsecond), Duration(500*time.Microsecond)
		},
	} {
		h.edit(usual)
	}
}
