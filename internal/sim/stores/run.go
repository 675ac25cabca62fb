package stores

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/agenda"
	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/swarm"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Result is what a run showed.
type Result struct {
	Found  *check.Violation // nil: none
	Checks [check.Count]uint64
	Time   time.Duration // virtual
}

// run is a plan under way.
type run struct {
	Result
	plan    *Plan
	say     func(line string) // nil: nobody listens
	now     member.Time
	agenda  agenda.Agenda[func()]
	nodes   []*node
	cuts    []*Act // those in effect now
	calm    bool   // all faults have ended
	writes  int
	sent    int // bytes, not counting probes
	checker *check.SharedFacts
}

// latencyMax is the longest time that a packet takes without a fault.
const latencyMax = 50 * time.Millisecond

// Run plays a plan. The same plan gives the same result. If say is set, it gets a line for each
// thing that happens.
func Run(p *Plan, say func(line string)) (result Result) {
	r := &run{plan: p, say: say, now: 1}
	defer func() {
		if value := recover(); value != nil {
			r.report(check.X1, 0, "panic: %v", value)
		}
		r.Time = time.Duration(r.now)
		result = r.Result
	}()
	r.checker = check.NewSharedFacts(p.Nodes, r.report)
	for i := range p.Nodes {
		r.nodes = append(r.nodes, newNode(r, i))
	}
	for _, n := range r.nodes {
		n.start()
		r.after(draw.Within(n.luck, probeEvery), n.probe)
	}
	for i := range p.Acts {
		r.after(time.Duration(p.Acts[i].At), func() { r.act(&p.Acts[i]) })
	}
	if r.pass(time.Duration(p.Horizon)) {
		r.end()
	}
	return r.Result
}

// pass lets time pass, and reports whether nothing was violated.
func (r *run) pass(d time.Duration) bool {
	end := r.now.Add(d)
	for r.Found == nil && r.agenda.Until(end) {
		at, what := r.agenda.Take()
		r.now = at
		what()
	}
	if r.Found == nil {
		r.now = end
	}
	return r.Found == nil
}

func (r *run) after(d time.Duration, what func()) { r.agenda.Add(r.now.Add(d), what) }

func (r *run) tell(format string, args ...any) {
	if r.say != nil {
		r.say(fmt.Sprintf("%12.6f  ", time.Duration(r.now).Seconds()) + fmt.Sprintf(format, args...))
	}
}

// report is a [check.Report] that keeps the first violation.
func (r *run) report(rule check.Invariant, node int, format string, args ...any) {
	if r.plan.Epochs > 0 && slices.Contains([]check.Invariant{check.S4, check.S17}, rule) {
		return
	}
	r.Checks[rule]++
	if r.Found == nil && format != "" {
		r.Found = &check.Violation{
			Invariant: rule, Seed: uint64(r.plan.Seed), Time: time.Duration(r.now), Node: node, What: fmt.Sprintf(format, args...),
		}
	}
}

// send puts a payload on its way, or loses it.
func (r *run) send(from, to *node, lane effect.Lane, payload []byte) {
	r.sent += len(payload)
	if r.say != nil {
		r.tell("%v -> %v: %s", from, to, swarm.Describe(payload))
	}
	payload = slices.Clone(payload)
	believes, life := slices.Clone(from.peers), to.life
	arrive := func() {
		if to.life == life && r.open(from, to) {
			to.receive(from, believes, payload)
		}
	}
	p, luck := r.plan, from.links[to.index]
	if lane == effect.Stream || len(payload) > p.Payload || r.calm {
		r.after(draw.Within(luck, latencyMax), arrive)
		return
	}
	copies := 1
	if draw.Chance(luck, p.Twice, 100) {
		copies = 2
	}
	for range copies {
		delay := draw.Within(luck, latencyMax)
		if draw.Chance(luck, p.Late, 100) {
			delay = draw.Within(luck, time.Duration(p.Delay))
		}
		if !draw.Chance(luck, p.Loss, 100) {
			r.after(delay, arrive)
		}
	}
}

// open reports whether no cut is between two nodes.
func (r *run) open(a, b *node) bool {
	return !slices.ContainsFunc(r.cuts, func(c *Act) bool {
		return slices.Contains(c.Side, a.index+1) != slices.Contains(c.Side, b.index+1)
	})
}

// act does one thing of the plan.
func (r *run) act(a *Act) {
	if r.calm {
		return
	}
	if r.say != nil {
		r.tell("*** %s", a.describe())
	}
	if a.Do == Cut {
		r.cuts = append(r.cuts, a)
		r.after(time.Duration(a.For), func() {
			r.cuts = slices.DeleteFunc(r.cuts, func(c *Act) bool { return c == a })
		})
		return
	}
	n := r.nodes[a.Node-1]
	if n.Store == nil {
		return
	}
	if a.writes() && n.strange && r.plan.Graves == 0 {
		return // without memory it may form a cluster of its own, which forgets deletions that the others have not seen
	}
	switch a.Do {
	case Put:
		r.put(n, a)
	case Delete:
		n.step(func() {
			if _, err := n.Erase(r.now, a.Key); err != nil {
				panic(err) // plans are legal
			}
		})
	case Count, Add, Remove, Assign:
		r.change(n, a)
	case Skew:
		n.setClock(time.Duration(a.Skew))
	case Save:
		if !n.strange {
			n.save()
		}
	case Wipe:
		n.disk = nil
		fallthrough
	case Crash, Restore:
		if a.Do == Restore {
			n.epoch-- // start adds one
		}
		r.checker.Stopping(n.index)
		n.Store = nil
		r.after(time.Duration(a.For), n.start)
	}
}

// note tells the checker what a node has written.
func (r *run) note(n *node, events []effect.Event) {
	for i := range events {
		e := &events[i]
		dot := wire.Dot{Origin: e.ID, Epoch: e.Epoch, Seq: e.Seq}
		switch own := e.ID == n.peer.ID && e.Hops == 0; {
		case own && e.Kind == effect.SharedDeleted && !r.checker.Knows(dot):
			r.checker.Wrote(n.index, dot, e.Key, nil)
		case own && e.Kind == effect.SharedSet && !r.checker.Knows(dot):
			r.checker.Wrote(n.index, dot, e.Key, []byte(n.Lookup(e.Key).Value()))
		}
	}
}

func (r *run) put(n *node, a *Act) {
	r.writes++
	value := fmt.Sprintf("%d.", r.writes) // no two are alike
	value += strings.Repeat("v", max(a.Len-len(value), 0))
	n.step(func() {
		_, err := n.Put(r.now, facts.Change{Key: a.Key, Value: value, TTL: time.Duration(a.TTL), Lease: a.Lease})
		if err != nil {
			panic(err) // plans are legal
		}
		if e := n.Lookup(a.Key); e == nil || e.Value() != value {
			r.report(check.S4, n.index, "it does not read what it wrote to %q", a.Key)
		}
	})
}
