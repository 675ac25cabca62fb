package swim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// heal keeps trying to reach dead members and the seeds. If a partition lasts longer than
// every timeout, no node probes across it any more, and its sides would stay apart.
type heal struct {
	cfg    *Config
	table  *table
	send   *sender
	claims *claims

	next  member.Time
	seeds []netip.AddrPort
	tries int
	pool  []*entry // scratch
}

// healers is how many members of each side of a partition try to reach the other side in a heal
// period, on average. One would be enough. With three, the probability that none tries in two
// periods is e^-6.
const healers = 3

// SetSeeds replaces the addresses at which the cluster may be found. The slice
// is kept.
func (m *Machine) SetSeeds(seeds []netip.AddrPort) { m.heal.seeds = seeds }

// tick contacts a random dead member and a random seed, with probability healers/live, and forgets
// members that have been gone for too long. Seeds are chosen separately from dead members.
// Otherwise a node that is alone with a hundred dead members would hardly ever try its only seed.
func (h *heal) tick(now member.Time) {
	if now < h.next {
		return
	}
	h.next = now.Add(h.cfg.Timing.HealPeriod)
	h.forgetExpired(now)
	if !draw.Chance(h.cfg.Rand, healers, max(h.table.Live()-1, 1)) {
		return
	}
	dead, seeds := h.overdue(now), h.strangeSeeds()
	if len(dead)+len(seeds) == 0 {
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
	if len(seeds) > 0 {
		h.contactSeed(seeds[draw.Below(h.cfg.Rand, len(seeds))], lane)
	}
}

// overdue returns the dead members that should be tried again. The next call overwrites the result.
func (h *heal) overdue(now member.Time) []*entry {
	h.pool = h.pool[:0]
	for _, e := range h.table.gone {
		if h.isDue(now, e) {
			h.pool = append(h.pool, e)
		}
	}
	return h.pool
}

// isDue reports whether a member is dead, and should be tried again.
func (h *heal) isDue(now member.Time, e *entry) bool {
	return e.state == member.Dead && now.Sub(e.retried) >= h.retryInterval(h.deadFor(now, e)) && !h.isTaken(e.Addr())
}

// tryUnproven opens a stream to a dead member whose crash is not proven. It is called when the host
// of a dead member has refused one. So members that have crashed together are found one after the
// other at once, and the first silent host ends the search.
func (h *heal) tryUnproven(now member.Time) {
	gone := h.table.gone
	start := draw.Below(h.cfg.Rand, len(gone))
	for i := range gone {
		if e := gone[(start+i)%len(gone)]; e.lacksProof() && h.isDue(now, e) {
			h.contact(now, e, effect.Stream)
			return
		}
	}
}

// isTaken reports whether a live member has an address. A dead member's address is taken if
// its host was started again without the key.
func (h *heal) isTaken(addr netip.AddrPort) bool {
	return slices.ContainsFunc(h.table.entries, func(e *entry) bool { return !e.state.Gone() && e.Addr() == addr })
}

// deadFor returns for how long a member has been dead while this node could try to reach it.
func (h *heal) deadFor(now member.Time, e *entry) time.Duration {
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
// hour, then ever more rarely, until it is forgotten.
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

// contactSeed sends this node's record to the address of a seed.
func (h *heal) contactSeed(seed netip.AddrPort, lane effect.Lane) {
	h.cfg.Out.Open(member.NodeID{}, seed, lane)
	h.send.introduce(h.table.self)
	h.send.ping(h.send.nextSeq())
}

// Seeking reports whether there are seeds at which no live member is known to be.
func (m *Machine) Seeking() bool { return len(m.heal.strangeSeeds()) > 0 }

// strangeSeeds returns the seeds at which no live member is known to be.
func (h *heal) strangeSeeds() []netip.AddrPort {
	if len(h.seeds) == 0 {
		return nil
	}
	var strange []netip.AddrPort
	var room [wire.AddrsMax]netip.AddrPort
	for _, seed := range h.seeds {
		known := slices.ContainsFunc(h.table.entries, func(e *entry) bool {
			return !e.state.Gone() && slices.Contains(e.AppendAddrs(room[:0]), seed)
		})
		if !known {
			strange = append(strange, seed)
		}
	}
	return strange
}

func (h *heal) forgetExpired(now member.Time) {
	for i := 0; i < len(h.table.gone); {
		if e := h.table.gone[i]; e != h.table.self && h.cfg.expired(e.state, elapsed(now, e.since)) {
			h.claims.forget(e) // takes e out of h.table.gone
			continue
		}
		i++
	}
}

// Retire turns a dead member into one that has left, when an operator asks for it: it is no
// longer contacted. It reports whether the member was dead; a live one cannot be retired.
func (m *Machine) Retire(now member.Time, id member.NodeID) bool {
	e, known := m.table.find(id)
	if !known || e.state != member.Dead {
		return false
	}
	retired := e.claim()
	retired.State = member.Left
	m.judge.becomeGone(now, e, retired, m.table.self.ID(), elapsed(now, e.since))
	return true
}
