package swarm

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// history knows all writes of metadata and shared facts, and since when each node has them. It looks at
// the nodes from time to time; such a look is a tick, and ticks count from 0.
type history struct {
	*play
	roster *roster

	writes  []*written
	holders []holder // by slot
	ticks   int
}

// written is a write of metadata, or of a shared fact if it has a dot.
type written struct {
	at         time.Duration
	slot       int
	epoch      member.Epoch
	key        string
	dot        wire.Dot
	generation wire.Generation
	version    wire.Version
}

// holder is what the present run of a node has.
type holder struct {
	changed int              // the first tick after its last start or stop
	clocks  []time.Duration  // what its clock showed at each tick from then on
	lacks   []*written       // in the order in which they were made
	got     map[*written]int // the first tick at which it had a write
}

func newHistory(p *play, r *roster) *history {
	return &history{play: p, roster: r, holders: make([]holder, p.c.Len())}
}

// started notes a node that runs, and has nothing yet.
func (h *history) started(slot int) {
	h.holders[slot] = holder{changed: h.ticks, lacks: slices.Clone(h.writes), got: make(map[*written]int)}
}

// stopping notes the end of a node.
func (h *history) stopping(slot int) { h.holders[slot] = holder{changed: h.ticks} }

// stepped notes what a node has written. It leaves out nodes with an old disk, which use numbers twice.
func (h *history) stepped(slot int, out *core.Output) {
	for i := range out.Events {
		e := &out.Events[i]
		if e.Kind == effect.MemberForgotten { // with its metadata, which the node may get again later
			maps.DeleteFunc(h.holders[slot].got, func(w *written, _ int) bool { return w.version > 0 && h.c.ID(w.slot) == e.ID })
		}
		meta := e.Kind == effect.MetaSet || e.Kind == effect.MetaDeleted
		if !meta && e.Kind != effect.SharedSet && e.Kind != effect.SharedDeleted || e.ID != h.c.ID(slot) {
			continue
		}
		m := h.c.Machine(slot)
		w := &written{at: h.c.Now(), slot: slot, epoch: m.Member(0).Claim.Epoch, key: e.Key}
		if meta {
			w.generation, w.version = m.MetaVersion(e.ID)
		} else {
			w.dot = wire.Dot{Origin: e.ID, Epoch: e.Epoch, Seq: e.Seq}
		}
		fresh := w.version > 0 || w.dot.Seq > 0 && w.dot.Epoch == w.epoch
		if fresh && !h.rolledBack(slot) {
			h.add(w)
		}
	}
}

func (h *history) rolledBack(slot int) bool {
	return slices.ContainsFunc(h.s.Faults, func(f Fault) bool { return f.Op == Rollback && f.Node == h.roster.nodes[slot]+1 })
}

func (h *history) add(w *written) {
	h.writes = append(h.writes, w)
	for slot := range h.holders {
		if o := &h.holders[slot]; o.got != nil {
			o.lacks = append(o.lacks, w)
		}
	}
}

// tick notes what each node has got since the last tick, or no longer needs.
func (h *history) tick() {
	for slot := range h.holders {
		o := &h.holders[slot]
		if o.got == nil {
			continue
		}
		o.clocks = append(o.clocks, h.c.Clock(slot))
		o.lacks = slices.DeleteFunc(o.lacks, func(w *written) bool {
			if h.void(slot, w) {
				return true
			}
			has := h.has(slot, w)
			if has {
				o.got[w] = h.ticks
			}
			return has
		})
	}
	h.ticks++
}

// has reports whether a running node has a write, or a later one that includes it.
func (h *history) has(slot int, w *written) bool {
	m := h.c.Machine(slot)
	if w.version == 0 {
		return m.SharedHas(w.dot)
	}
	generation, version := m.MetaVersion(h.c.ID(w.slot))
	return generation > w.generation || generation == w.generation && version >= w.version
}

// void reports whether a write no longer counts for a node. A shared fact does not if the node has given up
// the epoch of its writer, and so claims all its dots. Metadata does not if its owner has left or started
// again, if the node may have no room for the owner, or if the owner is down and may be too long dead to be listed.
func (h *history) void(slot int, w *written) bool {
	if w.version == 0 {
		return h.c.Machine(slot).SharedHas(wire.Dot{Origin: w.dot.Origin, Epoch: w.dot.Epoch, Seq: wire.SeqMax})
	}
	v, known := h.c.Machine(slot).Lookup(h.c.ID(w.slot))
	if !known {
		return h.s.buggified(tightMembers) || h.s.buggified(shortRetention) && h.c.Machine(w.slot) == nil
	}
	return v.Claim.Epoch > w.epoch || v.Claim.Epoch == w.epoch && v.Claim.State == member.Left
}

// tickBefore returns the last tick that is at least some time ago by the clock of a node, and false if
// the node has not run for so long.
func (h *history) tickBefore(slot int, ago time.Duration) (int, bool) {
	o := &h.holders[slot]
	after, _ := slices.BinarySearch(o.clocks, h.c.Clock(slot)-ago)
	return o.changed + after - 1, after > 0
}

// ahead returns a write that a node lacks now, and that a running peer has had since a tick; nil if there
// is none.
func (h *history) ahead(peer, slot, tick int) *written {
	for _, w := range h.holders[slot].lacks {
		if got, has := h.holders[peer].got[w]; has && got <= tick && h.has(peer, w) {
			return w
		}
	}
	return nil
}

func (h *history) describe(w *written) string {
	kind := "metadata"
	if w.version == 0 {
		kind = "the shared fact"
	}
	return fmt.Sprintf("%s %q that %s wrote %v ago", kind, w.key, h.roster.who(w.slot), (h.c.Now() - w.at).Round(time.Millisecond))
}
