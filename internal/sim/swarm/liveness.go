package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// liveness is the second phase of a run, after all faults.
type liveness struct {
	*play
	roster    *roster
	tale      *Tale // nil if none is written
	faults    *faults
	talk      *talk
	directs   *directs
	workload  *workload
	discovery *discovery
	firstSync *firstSync

	core   []int         // the slots that must agree
	healed time.Duration // how long they needed for that
	acked  int           // confirmations of the last goodbye
}

// underWay is how long a packet that was sent before the faults ended may still be on its way, held
// back by a link or behind a frame that was repeated.
const underWay = 40 * time.Second

// run ends all faults but those of the leftovers, which last for ever. The rest of the cluster, its core, must
// agree within a limit, and again after new writes and messages. Then it must have lost nothing, and come to rest.
func (lv *liveness) run() {
	lv.tale.fault("all faults end; left behind: %v", lv.s.Leftovers)
	lv.faults.end()
	lv.abandon()
	for i, slot := range lv.roster.slots {
		if !lv.s.leavesBehind(i) {
			lv.core = append(lv.core, slot)
			lv.mend(slot)
		}
	}
	lv.roster.tellSeeds()
	limit, begun := lv.s.healLimit(), lv.c.Now()
	if !lv.agrees(limit) {
		return
	}
	lv.healed = lv.c.Now() - begun
	lv.tale.fault("the core agrees")
	lv.discovery.offerOne(lv.core[0])
	if !lv.settles(max(limit-lv.healed, 0)+lv.s.patience()) || !lv.firstSync.agree(lv.core) {
		return
	}
	lv.discovery.end()
	lv.workload.put(lv.pick(0), "last", 16)
	if !lv.pass(max(underWay, lv.s.patience(), lv.s.backlog()-lv.healed)) || !lv.settles(lv.s.patience()) || !lv.agrees(limit) {
		return
	}
	if !lv.savesLastWrite() || !lv.endsAllSends() {
		return
	}
	if lv.talk.said.Any() && !lv.hearsLastMessages() {
		return
	}
	lv.oracle.End(lv.core)
	if lv.goesOn() && lv.rests() {
		lv.crashSome()
		lv.partsWithOne()
	}
}

// pick returns a node of the core, which follows from the random seed and a number.
func (lv *liveness) pick(number uint64) int {
	return lv.core[draw.Mix(uint64(lv.s.Seed)^number)%uint64(len(lv.core))]
}

// agrees waits for the inner invariants of the core. If a guarantee is broken too, that is what it reports.
func (lv *liveness) agrees(limit time.Duration) bool {
	for _, rule := range []check.Invariant{check.L2, check.L4, check.L6, check.S1} {
		lv.checker.Noted(rule)
	}
	agreed := func() bool { _, _, what := lv.disagreement(); return what == "" }
	if !lv.await(limit, agreed) && lv.goesOn() {
		lv.oracle.Unsettled(lv.core, lv.violated)
		lapses := lv.s.buggified(forgetSoon) // each node retires a member only when it has missed it for that long itself
		if (lapses && lv.await(lv.s.bounds().Forget, agreed)) || !lv.goesOn() {
			return lv.goesOn()
		}
		rule, slot, what := lv.disagreement()
		lv.checker.Fail(rule, slot, "after %v without faults %s", limit, what)
	}
	return lv.goesOn()
}

// disagreement returns the first inner invariant that the core does not satisfy yet, with a node and what is
// wrong there; "" if it satisfies all.
func (lv *liveness) disagreement() (rule check.Invariant, slot int, what string) {
	first := lv.c.Machine(lv.core[0])
	for _, slot := range lv.core {
		m := lv.c.Machine(slot)
		for other := range lv.roster.spare {
			its, _ := m.Lookup(lv.c.ID(other))
			firsts, _ := first.Lookup(lv.c.ID(other))
			live := its.Claim.State == member.Alive || its.Claim.State == member.Suspect
			switch {
			case live && !slices.Contains(lv.core, other):
				return check.L2, slot, "it lists a member that was left behind as alive or suspect"
			case its.Claim != firsts.Claim:
				return check.L4, slot, "its view is not that of others"
			}
		}
		switch {
		case m.Root() != first.Root():
			return check.L4, slot, "its hash is not that of others"
		case m.SharedRoots() != first.SharedRoots():
			return check.S1, slot, "it knows of other writes than the others"
		case m.Hot() > 0:
			return check.L6, slot, "it still spreads rumors"
		}
	}
	return 0, 0, ""
}

// settles waits until the oracle has nothing left to ask of the core.
func (lv *liveness) settles(limit time.Duration) bool {
	if !lv.await(limit, func() bool { return !lv.oracle.Unsettled(lv.core, nil) }) && lv.goesOn() {
		lv.oracle.Unsettled(lv.core, lv.violated)
	}
	return lv.goesOn()
}

// savesLastWrite checks that a write gets its copies on all nodes of the core, if the run has shared facts.
func (lv *liveness) savesLastWrite() bool {
	sharing, writer := lv.workload.sharing, lv.pick(4)
	if len(sharing.history.all) == 0 {
		return lv.goesOn()
	}
	sharing.write(writer, &Write{Do: share, Key: "last", Copies: len(lv.core)})
	wait := sharing.durability.claims[len(sharing.durability.claims)-1].wait
	if !lv.await(copiesWait, func() bool { return wait.Outcome == copies.Reached }) && lv.goesOn() {
		lv.checker.Fail(check.S1, writer, "long after the faults its write does not get its copies")
	}
	return lv.goesOn()
}

// endsAllSends checks that no call of Send waits for ever, and that a new call succeeds (L6). It does nothing
// in a run without such calls.
func (lv *liveness) endsAllSends() bool {
	if len(lv.directs.calls) == 0 {
		return true
	}
	last := lv.directs.send(lv.pick(5), lv.pick(6), int(lv.s.Seed%(2*largeMin)))
	lv.await(lv.s.patience(), func() bool { return lv.directs.firstWaiting(lv.core) == nil })
	switch waiting := lv.directs.firstWaiting(lv.core); {
	case !lv.goesOn():
	case waiting != nil:
		lv.directs.fail(check.L6, waiting, "still waits long after the faults")
	case last.state != callSucceeded:
		lv.directs.fail(check.L6, last, "fails long after the faults")
	}
	return lv.goesOn()
}

// hearsLastMessages makes each node that has published before publish once more, and one also an ordered and a
// large message. When the oracle is content, nothing must be left to send (L6), and in the end nothing kept (B4).
func (lv *liveness) hearsLastMessages() bool {
	said, window := lv.talk.said, lv.s.config().talk.Window
	lv.oracle.Healed()
	speaker := lv.pick(1)
	for _, slot := range lv.core {
		if slot == speaker {
			lv.talk.sendLast(slot, 10, true)
			lv.talk.sendLast(slot, largeMin+int(uint64(lv.s.Seed)%(100<<10)), false)
		}
		if said.Spoke(slot) {
			lv.talk.sendLast(slot, 20, slot%2 == 0)
		}
	}
	accepted := func() bool { return len(lv.talk.waiting) == 0 }
	// A message that a member lacked may hold its place in the send buffer for a quarter of the retention time.
	if !accepted() && !lv.await(lv.s.patience()+window/4, accepted) && lv.goesOn() {
		lv.checker.Fail(check.L6, lv.talk.waiting[0], "long after the faults its call of Broadcast still waits")
	}
	if !lv.settles(window + 2*lv.s.patience()) { // an ordered message waits for a lost one while that may be kept
		return false
	}
	idle := func() bool { _, _, _, busy := said.Backlog(lv.core); return !busy }
	if !lv.await(2*lv.s.patience(), idle) && lv.goesOn() {
		slot, inFlight, queued, _ := said.Backlog(lv.core)
		lv.checker.Fail(check.L6, slot, "%d own messages and %d bytes are under way, long after all was said", inFlight, queued)
	}
	if !lv.s.buggified(windowLong) && lv.pass(lv.replaysLeft()+window+5*time.Second) { // to wait for a long one would double the run
		for _, slot := range lv.core {
			said.AtRest(slot)
		}
	}
	return lv.goesOn()
}

// mend ends all faults of a node of the core, and starts it if it is down.
func (lv *liveness) mend(slot int) {
	lv.c.Slow(slot, 0)
	lv.c.SetLink(slot, sim.Link{})
	lv.c.Drift(slot, 0)
	lv.c.Resume(slot)
	if m := lv.c.Machine(slot); m != nil && m.Member(0).Claim.State == member.Left {
		lv.c.Kill(slot)
	}
	lv.roster.start(lv.roster.nodes[slot])
}

// abandon puts the leftovers into the state in which they stay.
func (lv *liveness) abandon() {
	all := lv.roster.slots
	for _, l := range lv.s.Leftovers {
		slot := lv.roster.slots[l.Node-1]
		if l.As == "crashed" || l.As == "paused" {
			continue
		}
		lv.mend(slot)
		if l.As != "mute" {
			lv.c.Cut(all, []int{slot})
		}
		if l.As != "deaf" {
			lv.c.Cut([]int{slot}, all)
		}
	}
	for _, l := range lv.s.Leftovers { // their last packets are sent
		slot := lv.roster.slots[l.Node-1]
		switch l.As {
		case "crashed":
			lv.c.Kill(slot)
		case "paused":
			lv.c.Pause(slot)
		}
	}
}

// crashSome lets the oracle see a failure in a cluster at rest: of one node, or now and then of half of them.
func (lv *liveness) crashSome() {
	bounds, victims := lv.s.bounds(), 1
	if bounds.Silence == 0 || len(lv.core) < 3 {
		return
	}
	if lv.s.Seed%4 == 0 {
		victims = (len(lv.core) + 1) / 2
	}
	lv.checker.Faulty()
	for range victims {
		victim := lv.pick(3)
		lv.c.Kill(victim)
		lv.core = slices.DeleteFunc(lv.core, func(slot int) bool { return slot == victim })
	}
	if victims == 1 && len(lv.core) >= 3 {
		lv.pass(2*bounds.Silence + time.Second)
	} else {
		lv.pass(bounds.Notice + bounds.Silence)
	}
}

// rests checks that a cluster without dead members comes to rest: it then sends only its probes, two packets a
// node and period (E5). What was kept for repair, and deletions, cause more until they are forgotten.
func (lv *liveness) rests() bool {
	for slot := range lv.roster.spare {
		if lv.c.StateOf(lv.core[0], slot) == member.Dead || len(lv.s.Leftovers) > 0 {
			return true
		}
	}
	const periods = 20
	cfg, nodes := lv.s.config(), uint64(len(lv.core))
	lv.checker.Noted(check.E5)
	for end := lv.c.Now() + cfg.talk.Window + lv.s.healLimit(); lv.goesOn(); {
		before := lv.c.Stats()
		lv.pass(periods * cfg.timing.ProbePeriod)
		frames, packets := lv.c.Stats().Frames-before.Frames, lv.c.Stats().Packets-before.Packets
		if frames <= 2*nodes && packets <= 2*(periods+1)*nodes { // each tests a stream now and then, by a ping and its ack
			break
		}
		if lv.c.Now() > end {
			lv.checker.Fail(check.E5, lv.core[0], "%d packets and %d frames in %d periods, long after the last write", packets, frames, periods)
		}
	}
	keeps := func(slot int) bool { return hasGarbage(lv.c.Machine(slot)) }
	lv.checker.Noted(check.S13)
	limit := cleanupTime
	hasTTL := slices.ContainsFunc(lv.s.Workload, func(w Write) bool { return w.For > 0 })
	if hasTTL && lv.s.uses(Skew) { // an expired value is kept until it has expired by all clocks
		limit += 2 * skewMax * time.Second
	}
	if !lv.await(limit, func() bool { return !slices.ContainsFunc(lv.core, keeps) }) && lv.goesOn() {
		lv.checker.Fail(check.S13, lv.core[slices.IndexFunc(lv.core, keeps)], "it still keeps deletions or replaced writes, %v after the cluster has come to rest", limit)
	}
	return lv.goesOn()
}

// partsWithOne makes a node of the core leave, and checks that the others hear and confirm its goodbye at once (L7).
func (lv *liveness) partsWithOne() {
	if len(lv.core) < 2 {
		return
	}
	leaver, in := lv.pick(2), new(core.Leave)
	lv.acked = 0
	lv.oracle.Disturbed(time.Hour)
	lv.c.Step(leaver, in)
	heard := func() bool {
		return lv.acked > 0 && !slices.ContainsFunc(lv.core, func(slot int) bool { return lv.c.StateOf(slot, leaver) != member.Left })
	}
	timing := lv.s.config().timing
	limit := 10*time.Second + 20*timing.GossipInterval + 4*timing.SyncInterval
	lv.checker.Noted(check.L7)
	if !lv.await(limit, heard) && lv.goesOn() {
		lv.checker.Fail(check.L7, leaver, "its graceful leave of %v is confirmed by %d of %d, or unknown to some", limit, lv.acked, in.Asked)
	}
}

// stepped notes the confirmations of a goodbye.
func (lv *liveness) stepped(out *core.Output) {
	for i := range out.Events {
		if e := &out.Events[i]; e.Kind == effect.LeaveAcked {
			lv.acked = e.Count
		}
	}
}

// replaysLeft returns for how long old packets may still come again. A replayed pull keeps messages as any other does.
func (p *play) replaysLeft() (left time.Duration) {
	for _, f := range p.s.Faults {
		if f.Op == Replay {
			left = max(left, time.Duration(f.At+f.For+f.Delay)-p.c.Now())
		}
	}
	return left
}
