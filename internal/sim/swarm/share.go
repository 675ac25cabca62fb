package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// sharing makes nodes write shared facts, and tells the oracle of the calls and their results.
type sharing struct {
	*play
	roster     *roster
	history    *history
	values     *values
	durability *durability
	disks      *disks
	// answered is called when a write has got its disks, perhaps during a step.
	answered func(slot, copies int)

	writing  bool          // a write is under way
	skew     time.Duration // the most by which a clock is wrong
	editions []uint64      // by slot: of the facts when the oracle last looked
	calls    [][]call      // by slot: those that have not returned
}

// call is a write that waits for copies, or until it is visible.
type call struct {
	write   *oracle.Write
	dot     wire.Dot
	copies  int
	visible *core.Confirm // nil if it waits for copies
	saved   *claim        // nil unless it waits for their disks, too
}

func newSharing(v *values, d *durability) *sharing {
	p := v.play
	sh := &sharing{
		play: p, roster: d.roster, history: v.history, values: v, durability: d,
		skew: time.Second, editions: make([]uint64, p.c.Len()), calls: make([][]call, p.c.Len()),
	}
	for _, f := range p.s.Faults {
		if f.Op == Skew {
			sh.skew = max(sh.skew, time.Second+(time.Duration(f.Count)*time.Second).Abs())
		}
	}
	return sh
}

// started looks at what a node has from its disk.
func (sh *sharing) started(slot int) {
	sh.calls[slot], sh.editions[slot] = nil, sh.c.Machine(slot).SharedEdition()
	sh.oracle.Look(slot)
}

// write makes a node write or delete a shared fact.
func (sh *sharing) write(slot int, act *Write) {
	now := sh.c.Now()
	w := &oracle.Write{Key: act.Key, Deletes: act.Do == erase, Earliest: now - sh.skew, Latest: now + sh.skew}
	sh.writing = true // the oracle must know of the write before it looks at the node
	var dot wire.Dot
	if w.Deletes {
		in := core.Erase{Key: w.Key}
		sh.c.Step(slot, &in)
		dot = in.Dot
	} else {
		w.Value, w.TTL, w.Lease = sh.newValue(act.Len), time.Duration(act.For), act.Lease
		in := core.Write{Change: facts.Change{Key: w.Key, Value: w.Value, TTL: w.TTL, Lease: w.Lease, Flags: uint64(act.Copies)}}
		sh.c.Step(slot, &in)
		dot = in.Dot
	}
	sh.writing = false
	if dot == (wire.Dot{}) {
		return
	}
	sh.oracle.Wrote(slot, w)
	if e, exists := sh.c.Machine(slot).SharedSnapshot().Get(w.Key); exists && e.Dot() == dot {
		sh.values.wrote(sh.history.running[slot], sh.history.wrote(slot, e), w.TTL)
	}
	isAgents := act.Sync && act.Visible
	switch {
	case isAgents:
		sh.settle(slot, w, dot)
	case act.Sync && sh.s.Disks:
		sh.sync(slot, w)
	}
	if act.Copies > 0 {
		sh.calls[slot] = append(sh.calls[slot], call{write: w, dot: dot, copies: act.Copies})
		sh.replicate(slot, w, &core.Replicate{Dot: dot, Members: act.Copies})
	}
	if act.Visible && !isAgents {
		wait := new(core.Confirm)
		sh.calls[slot] = append(sh.calls[slot], call{write: w, visible: wait})
		sh.c.Step(slot, wait)
	}
	sh.stepped(slot)
}

// sync waits for the node's own disk, as a plain write of the library does.
func (sh *sharing) sync(slot int, w *oracle.Write) {
	sh.disks.flush(slot, func(failed bool) {
		if !failed {
			sh.oracle.Synced(w)
			sh.answered(slot, 1)
		}
	})
}

// plainDisks is for how many disks a plain write of an agent waits.
const plainDisks = 2

// settle waits for readers and disks at once, as a plain write of an agent does.
func (sh *sharing) settle(slot int, w *oracle.Write, dot wire.Dot) {
	wait, readers := &core.Replicate{Dot: dot, Members: plainDisks, Lenient: true}, new(core.Confirm)
	wait.ThenConfirmed = func() { readers.Done, readers.Lacking = true, wait.Lacking }
	sh.calls[slot] = append(sh.calls[slot], call{write: w, visible: readers})
	sh.replicate(slot, w, wait)
}

// settled tells the oracle of such a wait that has succeeded. Any disk may stand in for that of the writer, but there must be one.
func (sh *sharing) settled(slot int, w *oracle.Write, asked *claim) {
	if !sh.s.Disks {
		return
	}
	disks := max(asked.wait.Disks, 1)
	sh.oracle.Saved(w, disks)
	sh.durability.counts(asked, disks)
	sh.answered(slot, disks)
}

// copiesWait is how long an agent waits for copies.
const copiesWait = 20 * time.Second

// replicate waits for the copies of a write as an agent does.
func (sh *sharing) replicate(slot int, w *oracle.Write, wait *core.Replicate) {
	m := sh.c.Machine(slot)
	asked := sh.durability.asked(slot, wait)
	sh.calls[slot] = append(sh.calls[slot], call{write: w, saved: asked})
	sh.c.Step(slot, wait)
	var abandon func()
	abandon = func() {
		switch {
		case sh.c.Machine(slot) != m || wait.Outcome != copies.Pending:
		case sh.c.Paused(slot):
			sh.c.After(copiesWait, abandon)
		default:
			sh.calls[slot] = slices.DeleteFunc(sh.calls[slot], func(c call) bool { return c.saved == asked })
			sh.c.Step(slot, &core.Abandon{Wait: wait})
		}
	}
	sh.c.After(copiesWait, abandon)
}

// replicated tells the oracle of a wait for copies that has succeeded. Where all members have disks, each copy is on one.
func (sh *sharing) replicated(slot int, w *oracle.Write, asked *claim) {
	wait := asked.wait
	sh.oracle.Confirmed(w, wait.Members)
	if sh.s.Disks {
		sh.oracle.Saved(w, max(wait.Members, sh.c.Machine(slot).SavedOn(wait.Dot)))
		sh.durability.reached(asked)
	}
	sh.answered(slot, wait.Members)
}

// stepped lets the oracle look at a node whose facts have changed, and ends the calls that may return.
func (sh *sharing) stepped(slot int) {
	if sh.writing {
		return
	}
	m := sh.c.Machine(slot)
	if edition := m.SharedEdition(); edition != sh.editions[slot] {
		sh.editions[slot] = edition
		sh.oracle.Look(slot)
	}
	sh.calls[slot] = slices.DeleteFunc(sh.calls[slot], func(c call) bool {
		switch {
		case c.visible != nil && c.visible.Done:
			var warned []int
			for _, id := range c.visible.Lacking {
				warned = append(warned, sh.roster.indexOf(id))
			}
			sh.oracle.Answered(c.write, warned)
		case c.saved != nil && c.saved.wait.Outcome == copies.Reached && c.saved.wait.Lenient:
			sh.settled(slot, c.write, c.saved)
		case c.saved != nil && c.saved.wait.Outcome == copies.Reached:
			sh.replicated(slot, c.write, c.saved)
		case c.saved != nil:
			return c.saved.wait.Outcome != copies.Pending
		case c.visible == nil && m.Covered(c.dot) >= c.copies:
			sh.oracle.Confirmed(c.write, m.Covered(c.dot))
		default:
			return false
		}
		return true
	})
}
