package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// heal keeps trying to reach dead members and the seeds. If a partition lasts longer than
// every timeout, no node probes across it any more, and its sides would stay apart.
type heal struct {
	cfg    *Config
	table  *table
	send   *sender
	judge  *judge
	claims *claims

	next  member.Time
	seeds []netip.AddrPort
	// forgotten are the last members that were taken out of the table without a word from them or from an
	// operator, oldest first. They may still run behind a partition.
	forgotten []*entry
	tries     int
	strange   []netip.AddrPort // scratch
}

// healers is how many members of each side of a partition try to reach the other side in a heal
// period, on average. One would be enough. With three, the probability that none tries in two
// periods is e^-6.
const healers = 3

// forgottenMax bounds heal.forgotten. One that still runs is enough to end a partition.
const forgottenMax = 32

// forgetPause lets other work be done while thousands of members are forgotten.
const forgetPause = 10 * time.Millisecond

// SetSeeds replaces the addresses at which the cluster may be found. The slice
// is kept.
func (m *Machine) SetSeeds(seeds []netip.AddrPort) { m.heal.seeds = seeds }

// SeedFoundWithin returns how long a running cluster takes to contact a seed that it does not know. Up to four members
// do so in each heal period. A larger cluster misses one and a half periods with a probability below e^-4.5, about 1%.
func (m *Machine) SeedFoundWithin() time.Duration { return m.cfg.Timing.HealPeriod * 3 / 2 }

// ContactSeed sends this node's record to an address at which a seed may be waiting for its cluster.
func (m *Machine) ContactSeed(addr netip.AddrPort, lane effect.Lane) { m.heal.contactSeed(addr, lane) }

// OnProbeFailed contacts whoever is at the address of a silent seed. If all seeds have restarted without their
// data, they form a cluster of their own, and give wrong answers until a member finds them. That includes a suspect,
// which the seed of a pair remains until SuspicionMax.
func (m *Machine) OnProbeFailed(now member.Time, id member.NodeID) {
	addr, state, _ := m.Reach(id)
	if !state.Gone() && slices.Contains(m.heal.seeds, addr) && m.cfg.Congestion.State(now) == congestion.Open {
		m.heal.contactSeed(addr, effect.Datagram)
	}
}

// tick contacts a random dead member, one that no longer counts, and a seed, with probability healers/live.
// It forgets members that have been gone for too long. The three are chosen separately.
// Otherwise a node that is alone with a hundred dead members would hardly ever try its only seed.
func (h *heal) tick(now member.Time) {
	if now < h.next {
		return
	}
	h.next = now.Add(h.cfg.Timing.HealPeriod)
	if done := h.forgetExpired(now); !done {
		h.next = now.Add(forgetPause)
		return
	}
	if !draw.Chance(h.cfg.Rand, healers, max(h.table.Live()-1, 1)) {
		return
	}
	dead, lapsed := h.overdue(now)
	seeds := h.strangeSeeds()
	if len(dead)+len(lapsed)+len(seeds) == 0 {
		return
	}
	h.tries++
	lane := effect.Datagram
	if h.tries%2 == 0 { // alternate between the lanes, since UDP may be blocked
		lane = effect.Stream
	}
	if len(dead) > 0 {
		h.contact(now, dead[draw.Below(h.cfg.Rand, len(dead))], lane)
	}
	if len(lapsed) > 0 {
		h.contact(now, lapsed[draw.Below(h.cfg.Rand, len(lapsed))], lane)
	}
	if len(seeds) > 0 {
		h.contactSeed(seeds[draw.Below(h.cfg.Rand, len(seeds))], lane)
	}
}

// overdue returns the members that should be tried again: the dead, and those that no longer count only because
// time has passed.
func (h *heal) overdue(now member.Time) (dead, lapsed []*entry) {
	for _, e := range h.table.gone {
		switch {
		case !h.isDue(now, e):
		case e.state == member.Dead:
			dead = append(dead, e)
		case e.hasLapsed():
			lapsed = append(lapsed, e)
		}
	}
	for _, e := range h.forgotten {
		if h.isDue(now, e) {
			lapsed = append(lapsed, e)
		}
	}
	return h.withoutTaken(dead), h.withoutTaken(lapsed)
}

// hasLapsed reports whether a member was retired by [Timing].ForgetDeadAfter, which names no accuser.
func (e *entry) hasLapsed() bool {
	return e.state == member.Left && e.Claim().State != member.Left && e.by.IsZero()
}

// isDue reports whether it is time to try a gone member again.
func (h *heal) isDue(now member.Time, e *entry) bool {
	return now.Sub(e.retried) >= h.retryInterval(e.deadFor(now))
}

// tryUnproven opens a stream to a dead member whose crash is not proven. It is called when the host
// of a dead member has refused one. So members that have crashed together are found one after the
// other at once, and the first silent host ends the search.
func (h *heal) tryUnproven(now member.Time) {
	dead, _ := h.overdue(now)
	dead = slices.DeleteFunc(dead, func(e *entry) bool { return !e.lacksProof() })
	if len(dead) > 0 {
		h.contact(now, dead[draw.Below(h.cfg.Rand, len(dead))], effect.Stream)
	}
}

// withoutTaken removes the members whose address a live one has. That happens if a host was started
// again without the key.
func (h *heal) withoutTaken(gone []*entry) []*entry {
	if len(gone) == 0 {
		return nil
	}
	taken := make(map[netip.AddrPort]bool, h.table.Live())
	for _, e := range h.table.live {
		taken[e.Addr()] = true
	}
	return slices.DeleteFunc(gone, func(e *entry) bool { return taken[e.Addr()] })
}

// deadFor returns for how long a member has been dead while this node could try to reach it.
func (e *entry) deadFor(now member.Time) time.Duration {
	return max(elapsed(now, e.since)-e.paused, 0)
}

// deadline returns when tick has something to do.
func (h *heal) deadline() member.Time { return h.next }

// onPause notes that this node did not run for a while. If its host has slept for days, its network
// may need a moment, and dead members must not be tried as rarely as after days of trying.
func (h *heal) onPause(now member.Time, gap time.Duration) {
	h.next = max(h.next, now)
	for _, e := range h.table.gone {
		if e.state == member.Dead {
			e.paused += gap
		}
	}
}

// retryInterval returns how often a dead member is contacted: in each heal period in its first
// hour, then ever more rarely.
func (h *heal) retryInterval(dead time.Duration) time.Duration {
	const (
		decay = 360 // the interval is 1/360 of the time it has been dead
		floor = 10 * time.Minute
	)
	return min(max(dead/decay, h.cfg.Timing.HealPeriod), floor)
}

// contact sends this node's record to a dead member, and tells it that it is listed as dead.
// If it is alive, it refutes that.
func (h *heal) contact(now member.Time, e *entry, lane effect.Lane) {
	h.table.ownProblems(e)
	e.retried = now
	h.send.open(e, lane)
	h.send.introduce(h.table.self)
	h.send.accuse(e.verdict(now))
	h.send.ping(h.send.nextSeq())
}

// contactSeed sends this node's record to the address of a seed. The ping comes first, so a seed that does not know this
// node answers with its own record. This node may list it at a former address, and could not ask for that.
func (h *heal) contactSeed(seed netip.AddrPort, lane effect.Lane) {
	h.cfg.Out.Open(member.NodeID{}, seed, lane)
	h.send.ping(h.send.nextSeq())
	h.send.introduce(h.table.self)
}

// strangeSeeds returns the seeds at which no live member is known to be. The next call overwrites the result.
func (h *heal) strangeSeeds() []netip.AddrPort { return h.strangeAmong(h.seeds) }

// StrangeAddrs returns those of some addresses at which no live member is known to be.
func (m *Machine) StrangeAddrs(addrs []netip.AddrPort) []netip.AddrPort {
	return slices.Clone(m.heal.strangeAmong(addrs))
}

func (h *heal) strangeAmong(addrs []netip.AddrPort) []netip.AddrPort {
	h.strange = append(h.strange[:0], addrs...)
	slices.SortFunc(h.strange, netip.AddrPort.Compare)
	h.strange = slices.Compact(h.strange)
	var room [wire.AddrsMax]netip.AddrPort
	for i := 0; i < h.table.Live() && len(h.strange) > 0; i++ {
		for _, addr := range h.table.live[i].AppendAddrs(room[:0]) {
			if at, found := slices.BinarySearchFunc(h.strange, addr, netip.AddrPort.Compare); found {
				h.strange = slices.Delete(h.strange, at, at+1)
			}
		}
	}
	return h.strange
}

// forgetExpired retires and forgets the members whose time is over. It returns false if it has stopped
// since there are too many for one step.
func (h *heal) forgetExpired(now member.Time) (done bool) {
	h.forgotten = slices.DeleteFunc(h.forgotten, func(e *entry) bool {
		_, back := h.table.find(e.ID())
		return back
	})
	limit := h.cfg.Timing.ForgetDeadAfter
	left := h.table.passesMax()
	for _, e := range slices.Clone(h.table.gone) {
		switch {
		case e == h.table.self, left == 0:
			continue
		case h.cfg.expired(e.state, elapsed(now, e.since)):
			if e.state == member.Dead || e.hasLapsed() {
				h.forgotten = append(h.forgotten, e)
			}
			h.claims.forget(e)
		case e.state == member.Dead && limit > 0 && e.deadFor(now) >= limit:
			h.retire(now, e, member.NodeID{})
		case e.state == member.Dead && h.outlastsSuccessor(now, e):
			h.retire(now, e, h.table.self.ID())
		default:
			continue
		}
		left--
	}
	h.forgotten = slices.Delete(h.forgotten, 0, max(len(h.forgotten)-forgottenMax, 0))
	return left > 0
}

// outlastsSuccessor reports whether the member that has replaced a dead one has left, and may be forgotten first.
// Nodes that join after that would take the dead one for silent.
func (h *heal) outlastsSuccessor(now member.Time, e *entry) bool {
	holder := h.table.holder(e.Name())
	return holder != nil && holder.state == member.Left && elapsed(now, e.since) >= h.cfg.Timing.LeftRetention/2
}

// retire turns a dead member into one that has left, and spreads that.
// If each node followed only its own setting, member lists could differ for days, and the cleanup of tombstones could
// not finish.
func (h *heal) retire(now member.Time, e *entry, by member.NodeID) {
	retired := e.claim()
	retired.State = member.Left
	h.judge.becomeGone(now, e, retired, by, elapsed(now, e.since))
}

// Retire turns a dead member into one that has left, when an operator asks for it: it is no
// longer contacted. An unreachable member is declared dead first, since the operator stands in for the missing
// witnesses. Retire reports whether the member was dead or unreachable; no other one can be retired.
func (m *Machine) Retire(now member.Time, id member.NodeID) bool {
	e, known := m.table.find(id)
	if known && e.suspicion.unreachable {
		m.judge.becomeGone(now, e, deadIn(e.claim()), e.accuser(), 0)
	}
	if !known || e.state != member.Dead {
		return false
	}
	m.heal.retire(now, e, m.table.self.ID())
	return true
}
