package swarm

import (
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim/check"
)

// promises checks that messages reach all members of the core, or are reported as missed.
type promises struct {
	*play
	roster *roster
	said   *check.Messages
	talk   *talk
	faults *faults

	missed uint64 // messages that a member reported as missed although their origin went on
}

// repairTime is how long anti-entropy may take in a core without faults: some pings, and the time
// until a request to a node that is down is repeated elsewhere. A node that has been slow pings less
// often for a while, by its local health score.
const repairTime = 30 * time.Second

// kept checks B6 for a core that agrees: messages that their origin still keeps reach all
// nodes of the core, or are reported as missed.
func (p *promises) kept(core []int) bool {
	if !p.said.Any() {
		return true
	}
	health := 0
	for _, slot := range core {
		health = max(health, p.c.Machine(slot).Health())
	}
	limit := repairTime*time.Duration(1+health) + p.s.backlog()
	since := p.keptSince(core, limit)
	if p.s.buggified(windowBytes) {
		since = p.c.Now()
	}
	if !p.noLoss(core, since, false, "with its origin well for %v", limit) {
		return false
	}
	p.said.Losses(core, since, false, func(l *check.Loss) { p.missed += min(l.Lacks, l.Missed) })
	return true
}

// keptSince returns the earliest time whose messages every node of the core will still keep when
// limit has passed. A node measures the window by its own clock, so it drops older messages early
// when that clock jumps ahead. Others do not learn that they missed these messages until the node
// publishes again.
func (p *promises) keptSince(core []int, limit time.Duration) time.Duration {
	since := p.c.Now() + limit - p.s.config().talk.Window
	latest := since
	for _, slot := range core {
		at := since
		for _, l := range slices.Backward(p.faults.leaps) {
			if l.slot != slot {
				continue
			}
			if at > l.at {
				break
			}
			at = min(at+l.by, l.at+1)
		}
		latest = max(latest, at)
	}
	return latest
}

// noLoss waits for repairs to end, and reports messages that were lost without a report.
func (p *promises) noLoss(core []int, since time.Duration, grown bool, format string, limit time.Duration) bool {
	var lost check.Loss
	silent := func() bool {
		found := false
		p.said.Losses(core, since, grown, func(l *check.Loss) {
			if l.Silent() && !found {
				lost, found = *l, true
			}
		})
		return found
	}
	settled := func() bool { return !silent() }
	if p.await(limit, settled) {
		return true
	}
	// A full table may have dropped the origin. The node then waits for its record for as long as others keep the message.
	if p.goesOn() && p.s.buggified(tightMembers) && !p.lists(lost.Node, lost.Origin) && p.await(p.s.config().talk.Window, settled) {
		return true
	}
	if p.goesOn() {
		p.checker.Fail(check.B6, lost.Node, format+", it lacks %d messages of node %d, the first %d of epoch %d at %v, and has reported %d",
			limit, lost.Lacks, p.roster.nodes[lost.Origin]+1, lost.Seq, lost.Epoch, lost.At, lost.Missed)
	}
	return false
}

// lists reports whether a node has a record of another one.
func (p *promises) lists(slot, other int) bool {
	_, known := p.c.Machine(slot).Lookup(p.c.ID(other))
	return known
}

// last is a message that must reach the core.
type last struct {
	slot  int
	epoch member.Epoch
	seq   uint64
	large bool // in chunks
}

// hearsOfEverything makes each node of the core that has published before publish once more, and
// one of them also an ordered and a large message. It checks that these reach the whole core, with
// receipts that say so (L3); that all earlier messages have arrived or are reported as missed (B6);
// that nothing is left to send (L6); and that in the end no message is kept (B4).
func (p *promises) hearsOfEverything(core []int) bool {
	if !p.said.Any() {
		return true
	}
	if left := p.s.caughtUp() - p.c.Now(); left > 0 && !p.pass(left) {
		return false
	}
	var all []last
	tell := func(slot, size int, ordered bool) {
		seq := p.talk.send(slot, size, ordered)
		all = append(all, last{slot, p.c.Machine(slot).Member(0).Claim.Epoch, seq, size >= largeMin})
	}
	// Skip nodes that reuse an epoch: others take their messages for duplicates.
	speakers := slices.DeleteFunc(slices.Clone(core), p.said.Ambiguous)
	if len(speakers) == 0 {
		p.idle(core)
		return p.goesOn()
	}
	speaker := speakers[draw.Mix(uint64(p.s.Seed)^1)%uint64(len(speakers))]
	tell(speaker, 10, true)
	tell(speaker, largeMin+int(uint64(p.s.Seed)%(100<<10)), false)
	for _, slot := range speakers {
		if slot == speaker || p.said.Spoke(slot) {
			tell(slot, 20, slot%2 == 0)
		}
	}
	const limit = time.Minute
	if !p.await(limit, func() bool { return p.unheard(core, all) == "" }) {
		if what := p.unheard(core, all); what != "" && p.goesOn() {
			p.checker.Fail(check.L3, speaker, "%v after its publication %s", limit, what)
		}
		return false
	}
	p.checker.Noted(check.L3)
	if !p.noLoss(core, 0, true, "%v after the last of all messages", repairTime+p.s.backlog()) {
		return false
	}
	p.idle(core)
	return p.goesOn()
}

// unheard describes which of the last messages or their receipts are missing; "" if none are.
func (p *promises) unheard(core []int, all []last) string {
	for _, l := range all {
		if l.seq == 0 {
			return p.roster.who(l.slot) + " refuses to publish"
		}
		if node, ok := p.said.Reached(core, l.slot, l.epoch, l.seq); !ok {
			return "it has not reached " + p.roster.who(node) + ": " + p.describe(l)
		}
		reached, live, done := p.said.Receipt(l.slot, l.epoch, l.seq)
		// A node that was slow still has inputs of that time to handle, and may be late. And a
		// node may have asked another one for chunks of a large message that were still on their
		// way: receipts do not count members that got a message by repair.
		if !done || reached < len(core) && !p.s.uses(Slow) && !l.large {
			return p.describeReceipt(l, reached, live, done)
		}
	}
	return ""
}

func (p *promises) describe(l last) string {
	return fmt.Sprintf("message %d of %s in epoch %d", l.seq, p.roster.who(l.slot), l.epoch)
}

func (p *promises) describeReceipt(l last, reached, live int, done bool) string {
	return fmt.Sprintf("the receipt of %s says %d of %d, done: %v", p.describe(l), reached, live, done)
}

// idle waits until no node has to keep a message for repair any longer, and checks that none does.
func (p *promises) idle(core []int) {
	busy := func() bool { _, _, _, busy := p.said.Backlog(core); return busy }
	if limit := repairTime + p.s.backlog(); !p.await(limit, func() bool { return !busy() }) {
		if node, inFlight, queued, busy := p.said.Backlog(core); busy && p.goesOn() {
			p.checker.Fail(check.L6, node, "%d own messages and %d bytes are under way, %v after all was said", inFlight, queued, limit)
		}
		return
	}
	p.checker.Noted(check.L6)
	if p.keepsForLong() {
		return
	}
	const slack = 5 * time.Second
	if p.pass(p.s.config().talk.Window + slack) {
		for _, slot := range core {
			p.said.AtRest(slot)
		}
	}
}

// keepsForLong reports whether messages are kept for longer than the run. To wait for their end
// would double its length.
func (p *promises) keepsForLong() bool { return p.said.Any() && p.s.buggified(windowLong) }
