package swarm

import (
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/sim/check"
)

// liveness is the second phase of a run, after all faults.
type liveness struct {
	*play
	roster     *roster
	tale       *Tale // nil if none is written
	faults     *faults
	sharing    *sharing
	agreement  *agreement
	workload   *workload
	discovery  *discovery
	promises   *promises
	departures *departures

	healed  time.Duration // how long the core needed to agree
	flaps   int           // changes of mind since then
	expired time.Duration // when a value last expired
}

// run ends all faults but those of the leftovers, which last for ever, and checks that the
// rest of the cluster, its core, agrees within a limit:
//
//	L1  the members of the core list each other as alive
//	L2  none of them lists a leftover as alive
//	L3  a new fact and new messages reach all of them
//	B6  each message that members kept has reached them, or is reported as missed
//	L4  they have the same view of all members, and the same metadata
//	S1  and the same shared facts
//	D3  and the same services
//	L5  after that their views do not change
//	L6  and no rumor is being spread
//	L7  a goodbye is heard, and confirmed
//	E5  a cluster at rest sends its probes and nothing else
func (lv *liveness) run() {
	lv.tale.fault("all faults end; left behind: %v", lv.s.Leftovers)
	lv.faults.end()
	lv.agreement.divide()
	core := lv.agreement.core
	lv.abandon()
	for _, slot := range core {
		lv.mend(slot)
	}
	lv.roster.tellSeeds()
	limit := lv.s.healLimit()
	begun := lv.c.Now()
	failed := check.Invariant(0)
	if !lv.await(limit, func() bool { failed = lv.agreement.broken(); return failed == 0 }) {
		lv.agreement.accuse(failed, limit)
		return
	}
	lv.healed = lv.c.Now() - begun
	lv.tale.fault("the core agrees")
	lv.discovery.offerOne(core[0])
	if !lv.await(limit-lv.healed+lv.s.patience(), func() bool { return !lv.oracle.Unsettled(core, nil) }) && lv.goesOn() {
		lv.oracle.Unsettled(core, lv.violated)
	}
	if lv.goesOn() && lv.discovery.settle(core, limit-lv.healed) && lv.promises.kept(core) {
		lv.stays(core)
	}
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
	all := make([]int, lv.c.Len())
	for i := range all {
		all[i] = i
	}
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

// underWay is how long a packet that was sent before the faults ended may still be on its way, held
// back by a link or behind a frame that was repeated.
const underWay = 40 * time.Second

// stays checks that a core which has agreed goes on agreeing, while one of its nodes writes.
func (lv *liveness) stays(core []int) {
	for _, rule := range []check.Invariant{check.L1, check.L2, check.L4, check.L6, check.S1} {
		lv.checker.Noted(rule)
	}
	timing := lv.s.config().timing
	rest := max(10*timing.ProbePeriod+2*timing.HealPeriod, underWay)
	writer := core[draw.Mix(uint64(lv.s.Seed))%uint64(len(core))]
	value := lv.workload.put(writer, "last", 16)
	told := func() bool { return lv.told(core, writer, value) }
	if !lv.await(rest+20*timing.GossipInterval+4*timing.SyncInterval, told) {
		if lv.goesOn() {
			lv.checker.Fail(check.L3, writer, "what it wrote last did not reach the core")
		}
		return
	}
	lv.checker.Noted(check.L3)
	if !lv.calmsDown(rest) {
		return
	}
	// Nodes forget a dead member at their next heal period, so not at the same time. That is no
	// disagreement.
	failed := check.Invariant(0)
	if !lv.await(rest+lv.s.healLimit(), func() bool { failed = lv.agreement.broken(); return failed == 0 }) {
		if lv.goesOn() {
			lv.checker.Fail(failed, core[0], "it was agreed, and is no more")
		}
		return
	}
	if !lv.promises.hearsOfEverything(core) {
		return
	}
	lv.oracle.End(core)
	if lv.goesOn() && lv.departures.keepsNobody(core) && lv.rests(core, timing) {
		lv.departures.partsWithOne(lv.crashOne(core))
	}
}

// crashOne lets the oracle see a single failure in a cluster at rest, and returns the other nodes.
func (lv *liveness) crashOne(core []int) []int {
	bounds := lv.s.bounds()
	if bounds.Silence == 0 || len(core) < 4 {
		return core
	}
	at := int(draw.Mix(uint64(lv.s.Seed)^3) % uint64(len(core)))
	lv.checker.Faulty()
	lv.c.Kill(core[at])
	lv.pass(2*bounds.Silence + time.Second)
	return slices.Delete(slices.Clone(core), at, at+1)
}

// calmsDown waits until no node of the core has changed its view for a while. A probe or a record
// that was still under way may change it once.
func (lv *liveness) calmsDown(while time.Duration) bool {
	limit := lv.s.healLimit()
	for begun := lv.c.Now(); lv.c.Now()-begun < limit; {
		lv.flaps = 0
		if !lv.pass(while) {
			return false
		}
		if lv.flaps == 0 {
			lv.checker.Noted(check.L5)
			return true
		}
	}
	lv.checker.Fail(check.L5, lv.roster.slots[0], "the core changed its mind %d times in %v, long after it had agreed", lv.flaps, while)
	return false
}

// told reports whether all of the core have a write of metadata.
func (lv *liveness) told(core []int, writer int, value string) bool {
	for _, slot := range core {
		if v, ok := lv.c.Machine(slot).Meta(lv.c.ID(writer), "last"); !ok || string(v) != value {
			return false
		}
	}
	return true
}

// rests checks that a complete cluster at rest sends only its probes, two packets a node and
// period. Nodes that list a member as dead also send packets to reach it.
func (lv *liveness) rests(core []int, timing core.Timing) bool {
	if len(lv.s.Leftovers) > 0 || lv.promises.keepsForLong() { // pings with different hashes of the past cause further packets
		return true
	}
	if lv.s.uses(Replay) || lv.s.uses(Slow) { // what arrives may be long out of date
		return true
	}
	for _, slot := range core {
		m := lv.c.Machine(slot)
		if m.Health() > 0 {
			return true
		}
		for i := range m.Len() {
			if m.Member(i).Claim.State == member.Dead {
				return true
			}
		}
	}
	if !lv.forgets(core, timing) {
		return lv.goesOn()
	}
	began := lv.c.Now()
	noise := lv.noise(len(core), timing)
	// A node repeats what a member has missed once that answers its probe, which may take two rounds.
	if noise != "" && lv.pass(time.Duration(2*len(core))*timing.ProbePeriod) {
		noise = lv.noise(len(core), timing)
	}
	if noise != "" && lv.expired > began { // that is no rest: the members forget the value
		return lv.rests(core, timing)
	}
	lv.checker.Noted(check.E5)
	if noise != "" && lv.goesOn() {
		lv.checker.Fail(check.E5, core[0], "%s", noise)
	}
	return lv.goesOn()
}

// noise lets some probe periods pass, and says what the nodes have sent beside probes; empty if nothing.
func (lv *liveness) noise(nodes int, timing core.Timing) string {
	const periods = 20
	before := lv.c.Stats()
	lv.pass(periods * timing.ProbePeriod)
	after := lv.c.Stats()
	if frames := after.Frames - before.Frames; frames > uint64(2*nodes) { // each tests a stream now and then, by a ping and its ack
		return fmt.Sprintf("%d frames sent by a cluster at rest", frames)
	}
	if packets, most := after.Packets-before.Packets, uint64(2*(periods+1)*nodes); packets > most {
		return fmt.Sprintf("%d packets in %d periods of rest, at most %d", packets, periods, most)
	}
	return ""
}

// forgets waits until no node of the core has deletions of shared facts to forget, since members
// exchange further packets until then. It reports whether that took no longer than some rounds.
func (lv *liveness) forgets(core []int, timing core.Timing) bool {
	for range 300 {
		if !slices.ContainsFunc(core, func(slot int) bool { return lv.c.Machine(slot).SharedForgetting() }) {
			return true
		}
		if !lv.pass(timing.ProbePeriod) {
			return false
		}
	}
	return false
}

// stepped counts changes in the view of a core node.
func (lv *liveness) stepped(slot int, out *core.Output) {
	if !lv.over {
		return
	}
	for i := range out.Events {
		lv.flap(slot, &out.Events[i])
	}
}

func (lv *liveness) flap(slot int, e *core.Event) {
	switch e.Kind {
	case effect.SharedExpired:
		lv.expired = lv.c.Now()
	case effect.MemberSuspected, effect.MemberDied, effect.MemberRefuted, effect.MemberJoined:
		i := lv.roster.nodes[slot]
		if !slices.ContainsFunc(lv.s.Leftovers, func(l Leftover) bool { return l.Node == i+1 }) && !lv.newsAgain(e.ID) {
			lv.flaps++
		}
	}
}

// newsAgain reports whether a leftover still sends packets while dead members are forgotten within
// minutes, or to make room. A node that has forgotten the leftover learns of it as a new member each time.
func (lv *liveness) newsAgain(id member.NodeID) bool {
	slot, known := lv.c.Index(id)
	return known && (lv.s.buggified(shortRetention) || lv.s.buggified(tightMembers)) && slices.ContainsFunc(lv.s.Leftovers, func(l Leftover) bool {
		return l.As == "deaf" && lv.roster.slots[l.Node-1] == slot
	})
}
