package swarm

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/frontend/storage"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// run connects the parts of a run, and tells them what the nodes do.
type run struct {
	*play
	metadata *check.Metadata
	said     *check.Messages

	roster    *roster
	meddler   *meddler
	disks     *disks
	faults    *faults
	marker    *marker
	damage    *damage
	talk      *talk
	directs   *directs
	history   *history
	cleanup   *cleanup
	firstSync *firstSync
	sharing   *sharing
	discovery *discovery
	workload  *workload
	liveness  *liveness
	witness   *witness
}

// Run plays a schedule. The same schedule gives the same result, unless Options.Patience or
// Options.Stop ends the run early. The error is that of [Schedule.Validate].
func Run(s *Schedule, opts Options) (*Result, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	r := newRun(s, opts)
	r.guard(func() {
		r.begin()
		if r.pass(time.Duration(s.Horizon)) {
			r.liveness.run()
		}
	})
	return r.finish(), nil
}

func newRun(s *Schedule, opts Options) *run {
	cfg := s.config()
	p := &play{s: s, opts: opts, checker: check.New(uint64(s.Seed), cfg.timing)}
	if opts.Patience > 0 {
		p.begun = opts.Clock()
	}
	r := &run{play: p, meddler: &meddler{play: p}}
	slots := s.Nodes + s.count(Wipe) + s.count(Replace)
	c, err := sim.NewCluster(sim.Options{
		Nodes: slots, Seed: uint64(s.Seed), Timing: cfg.timing, Network: s.Network.model(),
		PayloadMax: cfg.payloadMax, MembersMax: cfg.membersMax, Events: cfg.talk, EventLimits: cfg.limits,
		KeepDisk: s.Disks, InitialSync: true, Watch: r, Meddle: r.meddler,
	})
	if err != nil {
		panic(fmt.Sprintf("swarm: %v", err)) // schedules are validated
	}
	p.c = c
	p.checker.Attach(c)
	p.checker.Limit(cfg.payloadMax, cfg.membersMax)
	r.connect(cfg)
	return r
}

// connect makes the parts, and gives each those that it uses.
func (r *run) connect(cfg config) {
	p, slots := r.play, r.c.Len()
	r.metadata = check.NewMetadata(p.checker)
	r.said = check.NewMessages(p.checker, cfg.limits, cfg.talk.Window)
	r.roster = newRoster(p)
	r.meddler.roster = r.roster
	tale, _ := p.opts.Watch.(*Tale)
	if tale != nil {
		tale.attach(r.roster)
	}
	r.discovery = newDiscovery(p, r.roster)
	r.marker = &marker{play: p, roster: r.roster, dead: make(map[[2]int]bool)}
	r.damage = &damage{play: p, marker: r.marker}

	paths := newPaths(p, r.roster)
	r.history = newHistory(p, r.roster)
	values, durability := &values{play: p, history: r.history}, &durability{play: p, roster: r.roster}
	r.cleanup = &cleanup{play: p, history: r.history, values: values}
	r.firstSync = newFirstSync(r.history, r.discovery)
	r.sharing = newSharing(values, durability)
	r.disks = &disks{
		play: p, roster: r.roster, discovery: r.discovery, marker: r.marker,
		history: r.history, cleanup: r.cleanup, durability: durability, of: make([]journal, slots),
	}
	power := &power{play: p, roster: r.roster, disks: r.disks, discovery: r.discovery}
	r.sharing.disks, r.sharing.answered = r.disks, power.answered
	r.faults = &faults{
		play: p, roster: r.roster, tale: tale, meddler: r.meddler, paths: paths, disks: r.disks, power: power,
		discovery: r.discovery, slowUntil: make(map[int]time.Duration),
	}
	r.witness = &witness{play: p, roster: r.roster, paths: paths, faults: r.faults, discovery: r.discovery, epochs: make([]epochs, slots)}
	p.oracle = oracle.New(r.witness, slots, p.s.bounds(), p.violated)
	p.oracle.Refusing = p.s.Network.Refuse
	p.oracle.FewRecords = p.s.buggified(recordsFew)
	p.oracle.NoHelpers = cfg.timing.Helpers == 0

	r.talk = &talk{
		play: p, roster: r.roster, marker: r.marker, said: r.said,
		replies: make(map[reply]bool), mended: make([]uint64, slots),
	}
	r.directs = &directs{play: p, roster: r.roster}
	r.workload = &workload{play: p, roster: r.roster, talk: r.talk, directs: r.directs, sharing: r.sharing, discovery: r.discovery}
	r.faults.overload = &overload{play: p, roster: r.roster, workload: r.workload}

	r.liveness = &liveness{
		play: p, roster: r.roster, tale: tale, faults: r.faults, talk: r.talk, directs: r.directs,
		workload: r.workload, discovery: r.discovery, firstSync: r.firstSync,
	}
}

// begin schedules all that will happen.
func (r *run) begin() {
	if !r.s.sunny() {
		r.checker.Faulty()
	}
	if r.s.Network.Loss > 0 {
		r.disturb(r.s.Network.Loss <= lightLoss, time.Duration(r.s.Horizon))
	}
	for i := range r.s.Nodes {
		switch l := luckOf(r.s.Seed, 0, i, 0); {
		case r.s.startsLate(i):
		case i == 0:
			r.after(0, func() { r.roster.start(0) })
		default:
			r.after(l.within(r.s.Spread), func() { r.roster.start(i) })
		}
	}
	for i := range r.s.Faults {
		f := &r.s.Faults[i]
		r.after(time.Duration(f.At), func() { r.faults.inflict(f) })
	}
	for i := range r.s.Workload {
		w := &r.s.Workload[i]
		r.after(time.Duration(w.At), func() { r.workload.repeat(w) })
	}
	r.faults.overload.begin()
	r.witness.watch()
	r.cleanup.watch()
	r.operate()
}

// ended is the value of a panic that stops a run at once, even if the protocol is in a loop.
type ended struct{}

// guard turns a panic of the protocol into a violation of X1.
func (r *run) guard(f func()) {
	defer func() {
		value := recover()
		if _, violated := value.(ended); value != nil && !violated {
			r.checker.Panicked(r.c.Stepping(), r.c.Now(), fmt.Sprintf("%v at %s", value, origin(debug.Stack())))
		}
	}()
	f()
}

// origin returns the function that panicked: the first of ours below panic.
func origin(stack []byte) string {
	lines := strings.Split(string(stack), "\n")
	panicked := false
	for _, line := range lines {
		name, _, isCall := strings.Cut(line, "(")
		switch {
		case strings.HasPrefix(line, "panic("):
			panicked = true
		case panicked && isCall && strings.Contains(name, "/") && !strings.HasPrefix(line, "\t"):
			return name[strings.LastIndex(name, "/")+1:]
		}
	}
	return "an unknown place"
}

// finish returns the result.
func (r *run) finish() *Result {
	for slot := range r.c.Len() {
		if r.c.Machine(slot) != nil {
			r.talk.ended(slot)
			r.roster.stopping(slot, r.c.Now())
		}
	}
	r.marker.drops()
	res := &Result{
		Violation: cmp.Or(r.checker.Violation(), r.disks.flaw), Slow: r.slow, Cut: r.cut,
		Hash: r.c.Hash(), Time: r.c.Now(), NodeTime: r.roster.up,
		Marks: r.marker.marks,
		Stats: r.c.Stats(), Healed: r.liveness.healed, Missed: r.talk.missed, tally: r.oracle.Tally, waived: r.cleanup.waived,
	}
	for i := range res.Checks {
		res.Checks[i] = r.checker.Checks(check.Invariant(i))
	}
	if res.Violation != nil {
		v := *res.Violation
		v.Node = r.roster.nodes[v.Node] // readers of the schedule know nodes, not slots
		res.Violation = &v
	}
	return res
}

// Started implements [sim.Watcher].
func (r *run) Started(slot int, now time.Duration, epoch member.Epoch) {
	r.roster.started(slot, now)
	r.metadata.Started(slot, now, epoch)
	r.said.Started(slot, now, epoch)
	r.witness.started(slot, epoch)
	r.oracle.Started(slot, r.roster.data[slot])
	process := r.history.started(slot, r.disks.memoryOf(slot))
	r.cleanup.look(process)
	r.firstSync.started(process)
	r.sharing.started(slot)
	r.disks.started(slot)
	r.talk.started(slot)
	if r.opts.Watch != nil {
		r.opts.Watch.Started(slot, now, epoch)
	}
	r.discovery.started(slot) // last, since it steps the node
}

// Stopping implements [sim.Watcher].
func (r *run) Stopping(slot int, now time.Duration) {
	r.roster.stopping(slot, now)
	r.metadata.Stopping(slot, now)
	r.said.Stopping(slot)
	r.directs.stopping(slot)
	r.cleanup.look(r.history.running[slot])
	r.firstSync.stopping(slot)
	r.disks.stopping(slot)
	r.history.running[slot] = nil
	left := r.oracle.Stopped(slot, r.s.Network.Refuse)
	r.discovery.stopping(slot)
	r.disks.stopped(slot, left)
	r.talk.ended(slot)
	if r.opts.Watch != nil {
		r.opts.Watch.Stopping(slot, now)
	}
}

// Stepped implements [sim.Watcher].
func (r *run) Stepped(slot int, now time.Duration, out *core.Output) {
	if r.opts.Watch != nil {
		r.opts.Watch.Stepped(slot, now, out)
	}
	r.metadata.Stepped(slot, now, out)
	r.said.Stepped(slot, now, out)
	r.witness.stepped(slot)
	r.history.stepped(slot, out)
	r.cleanup.stepped(r.history.running[slot], out)
	r.firstSync.stepped(slot)
	r.sharing.durability.stepped(slot, out)
	r.sharing.stepped(slot)
	r.disks.stepped(slot)
	r.talk.stepped(slot, out)
	r.directs.stepped(slot, out)
	r.discovery.stepped(slot, out)
	r.damage.stepped(slot)
	r.marker.stepped(slot, out)
	r.liveness.stepped(out)
	if r.checker.Violation() != nil {
		panic(ended{})
	}
}

var _ storage.Keeper = (*run)(nil)

// FactLimits implements [storage.Keeper].
func (r *run) FactLimits() facts.Limits { return r.s.config().shared }

// Save implements [storage.Keeper].
func (r *run) Save(slot int) { r.disks.ask(slot) }

// Receiving implements [sim.Listener].
func (r *run) Receiving(slot int, now time.Duration, from int, payload []byte) {
	if l, ok := r.opts.Watch.(sim.Listener); ok {
		l.Receiving(slot, now, from, payload)
	}
	r.damage.receiving(slot, payload)
	r.cleanup.receiving(payload)
}
