package swarm

import (
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// history knows all writes of shared facts, what each process has of them, and whom it has listed. The
// checkers that look inside the stores read it. They are needed because the protocol repairs most of
// the harm that a wrong save or an early cleanup does, so that readers see it only in rare schedules.
type history struct {
	*play
	roster *roster

	all     []*written
	byDot   map[wire.Dot]*written
	byKey   map[string][]*written
	running []*process // by slot; nil while it is down
	// reached is by slot the latest time of the cluster that it has gone by, in milliseconds since 1970.
	reached []uint64
}

// written is a write or a deletion.
type written struct {
	entry  *facts.Entry // as its writer has stored it
	dot    wire.Dot
	number int // in history.all
	writer int
	by     *process
	had    []bool // by slot: one of its processes has known the write
	// ended: some node has known the write without holding its value.
	ended bool
	// renewed: its writer has set the key again in the same epoch. A store does that by itself for a lease.
	renewed bool
}

// holding is what a store has of a write.
type holding uint8

const (
	unknown holding = iota
	value
	tombstone
	record    // that it was replaced
	forgotten // its dot, and perhaps the short record of a forgotten deletion
)

// process is one run of a node. Times are those of the simulation, and never means that there is none.
type process struct {
	*core.Machine
	memory
	slot  int
	began time.Duration
	// clockBegan is the same by its monotonic clock.
	clockBegan time.Duration

	copies  []copyOf   // by the number of the write
	open    []*written // those that are not forgotten
	members []listing  // by slot

	// At the last look:
	looked     time.Duration
	roots      wire.Roots
	edition    uint64
	forgetting bool
	apart      bool   // and after each step since
	wasApart   bool   // or after any step since
	expires    uint64 // the earliest expiry of a value that it showed; 0: none

	crowded time.Duration // when it last had too many tombstones; 0: never

	offset  int64         // of the time of the cluster from its monotonic clock
	stepped time.Duration // by that clock, when the offset last changed by clockSlack
}

const never = time.Duration(1<<63 - 1)

// memory is what a process must still respect after a restart from its disk.
type memory struct {
	times   map[string]facts.Time // of each key, the latest that it has held
	newest  facts.Time            // of those
	horizon facts.Time            // the latest of a tombstone that it has forgotten
	peers   []member.Name         // that were live at the save
}

func (m memory) clone() memory {
	times := make(map[string]facts.Time, len(m.times))
	maps.Copy(times, m.times)
	m.times = times
	return m
}

// copyOf is what a process had of a write at the last look.
type copyOf struct {
	holding
	// It has learned of the write between these times.
	after, by time.Duration
	holder    *written // of its key, if it is a record; nil if that is not known
}

// listing is how a process lists a member.
type listing struct {
	first time.Duration // when it first did
	since time.Duration // from when it has done so without a break, and not as left
	// live is the epoch in which it was alive or suspect at the last look, and before the same for the look before; 0: it was not.
	live, before member.Epoch
}

// stayedLive reports whether the member was live in one epoch at the last two looks.
func (l listing) stayedLive() bool { return l.live != 0 && l.live == l.before }

// clockSlack is more than a node takes for an adjustment of its clock.
const clockSlack = 5 * time.Second

func newHistory(p *play, r *roster) *history {
	return &history{
		play: p, roster: r, byDot: make(map[wire.Dot]*written), byKey: make(map[string][]*written),
		running: make([]*process, p.c.Len()), reached: make([]uint64, p.c.Len()),
	}
}

// started begins to follow a process. from is the memory of its disk.
func (h *history) started(slot int, from memory) *process {
	now := h.c.Now()
	p := &process{
		Machine: h.c.Machine(slot), memory: from.clone(), slot: slot, began: now, looked: now, clockBegan: h.c.Clock(slot), stepped: h.c.Clock(slot),
		copies: make([]copyOf, len(h.all)), open: slices.Clone(h.all),
		members: slices.Repeat([]listing{{first: never, since: never}}, h.c.Len()),
	}
	p.offset = p.Wall(0)
	h.running[slot] = p
	return p
}

// wrote notes what a node has just written.
func (h *history) wrote(slot int, e *facts.Entry) *written {
	w := &written{entry: e, dot: e.Dot(), number: len(h.all), writer: slot, by: h.running[slot], had: make([]bool, h.c.Len())}
	h.all, h.byDot[w.dot] = append(h.all, w), w
	h.byKey[e.Key()] = append(h.byKey[e.Key()], w)
	for _, p := range h.running {
		if p != nil {
			p.copies, p.open = append(p.copies, copyOf{}), append(p.open, w)
		}
	}
	return w
}

// isLatest reports whether no other write can have replaced one.
func (h *history) isLatest(w *written) bool {
	mayReplace := func(x *written) bool { return x != w && x.entry.Time() >= w.entry.Time() }
	return !slices.ContainsFunc(h.byKey[w.entry.Key()], mayReplace) && !h.mayBeRepeated(w)
}

// mayBeRepeated reports whether a process may have repeated its write in a new epoch, and given up the old dot. It does that
// after a rollback of its memory; see internal/core/facts/rollback.go. The swarm has no such fault, but a peer that keeps no record of a
// forgotten deletion gives the writer the same answer as a peer that knows the dot as another write.
func (h *history) mayBeRepeated(w *written) bool {
	self, _ := w.by.Lookup(w.dot.Origin)
	return h.s.buggified(forgottenNone) && self.Claim.Epoch > w.dot.Epoch
}

// hasHad reports whether a node knows a write, or has known it.
func (h *history) hasHad(slot int, w *written) bool {
	p := h.running[slot]
	return w.had[slot] || (p != nil && p.SharedHas(w.dot))
}

// wall returns the time of the cluster as a process has it, in milliseconds since 1970.
func (h *history) wall(p *process) uint64 {
	return uint64(max(p.Wall(h.clockOf(p.slot)), 0) / int64(time.Millisecond))
}

// stepped follows the clock and the member table of a node.
func (h *history) stepped(slot int, out *core.Output) {
	p := h.running[slot]
	h.reached[slot] = max(h.reached[slot], h.wall(p))
	offset := p.Wall(0)
	if time.Duration(offset-p.offset).Abs() >= clockSlack {
		p.stepped = h.c.Clock(slot)
	}
	p.offset = offset
	for i := range out.Events {
		e := &out.Events[i]
		other, known := h.c.Index(e.ID)
		if e.Kind == effect.SharedSet && known && other == slot {
			for _, w := range h.byKey[e.Key] {
				w.renewed = w.renewed || (w.writer == slot && w.dot.Epoch == e.Epoch && w.dot.Seq < e.Seq)
			}
		}
		if !known || !e.Claim.State.Valid() {
			continue
		}
		l := &p.members[other]
		l.first = min(l.first, h.c.Now())
		if e.Kind == effect.MemberLeft || e.Kind == effect.MemberForgotten {
			l.since, l.live = never, 0
		}
	}
}

// review updates the listings of a process, and reports whether a member has become live or has ceased to be.
func (h *history) review(p *process) (changed bool) {
	for other := range h.roster.spare {
		l := &p.members[other]
		v, _ := p.Lookup(h.c.ID(other))
		changed = changed || l.before != l.live
		l.before, l.live = l.live, 0
		switch v.Claim.State {
		case member.Alive, member.Suspect:
			l.live = v.Claim.Epoch
			fallthrough
		case member.Dead:
			l.first, l.since = min(l.first, h.c.Now()), min(l.since, h.c.Now())
		default:
			l.since = never
		}
		changed = changed || l.before != l.live
	}
	return changed
}

// holdingOf returns what a store has of a write, and what holds its key; nil if nothing does.
func holdingOf(m *core.Machine, w *written) (holding, *facts.Entry) {
	if !m.SharedHas(w.dot) {
		return unknown, nil
	}
	e, exists := m.SharedSnapshot().Get(w.entry.Key())
	switch holds := exists && e.Dot() == w.dot; {
	case holds && e.Deleted():
		return tombstone, e
	case holds:
		return value, e
	case m.SharedKeeps(w.dot) && !m.SharedForgotten(w.entry.Key(), w.dot):
		return record, e
	}
	return forgotten, e
}
