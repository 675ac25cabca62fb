package swarm

import (
	"bytes"
	"cmp"
	"hash/fnv"
	"iter"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/oracle"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/sim/check"
	"github.com/hearsay-gossip/hearsay/wire"
)

// disks saves the shared facts of nodes as a data directory does: a snapshot, and then the changes, a second after
// they were made or when a node asks for it. A process that ends saves the rest, unless its disk hangs or its power is cut.
type disks struct {
	*play
	roster    *roster
	discovery *discovery
	marker    *marker
	sharing   *sharing

	of []journal // by slot
	// flaw is the first difference between a node and what it has saved. It is reported at the end of the run, so that
	// the oracle can find what it means for users.
	flaw *check.Violation
}

// journal is the disk of one process.
type journal struct {
	saved   // what the last save has left
	saves   int
	edition uint64 // of the facts when the last save began
	due     bool   // one is scheduled
	unsaved bool   // its process ends without a last save
	hung    *hang
}

// saved is what a disk holds.
type saved struct {
	records [][]byte   // a snapshot, and the changes since
	rest    sim.Backup // all but the facts
	data    *oracle.Data
	summary summary
}

// summary is what a restart must not change.
type summary struct {
	roots     wire.Roots
	entries   uint64 // a hash of what holds the keys, deletions included
	bytes     int    // of its state
	forgotten int    // records of forgotten deletions
	// keeps: something waits for a cleanup. Values expire while a node is down, so it is not set if any has a TTL.
	keeps bool
}

// hang is what the disk of the catalogue held when it began to hang.
type hang struct{ catalog disk }

const (
	// saveDelay and hangLimit are those of a data directory.
	saveDelay = time.Second
	hangLimit = 8 * time.Second
	// syncMax bounds how long a sync takes.
	syncMax = Duration(20 * time.Millisecond)
	// compactEvery is after how many saves a snapshot replaces the changes.
	compactEvery = 50
)

// started gives a process a new journal, and checks that it has what the last one has saved.
func (ds *disks) started(slot int) {
	if !ds.s.Disks {
		return
	}
	m, last := ds.c.Machine(slot), ds.of[slot].saved
	if last.data != nil && last.data == ds.roster.data[slot] && ds.summarize(m) != last.summary {
		ds.noteFlaw(slot, "it has started with other facts than it had saved")
	}
	ds.of[slot] = journal{}
	ds.save(slot)
}

// stepped schedules a save if the facts of a node have changed.
func (ds *disks) stepped(slot int) {
	j, m := &ds.of[slot], ds.c.Machine(slot)
	if !ds.s.Disks || j.due || m.SharedEdition() == j.edition {
		return
	}
	j.due = true
	ds.whenWritable(slot, saveDelay, func(time.Duration) bool {
		if j.hung == nil {
			j.due = false
			ds.save(slot)
		}
		return j.hung == nil
	})
}

// ask carries out [core.Output.Save].
func (ds *disks) ask(slot int) {
	j := &ds.of[slot]
	l := luckOf(ds.s.Seed, -1, slot, uint32(j.saves))
	ds.whenWritable(slot, l.within(syncMax), func(waited time.Duration) bool {
		if j.hung == nil {
			ds.save(slot)
		} else if waited < hangLimit {
			return false
		}
		ds.c.Step(slot, &core.Saved{Failed: j.hung != nil})
		return true
	})
}

// whenWritable calls try after a time, and each second from then on, until it returns true or the process has ended.
// It leaves out the times at which that is frozen.
func (ds *disks) whenWritable(slot int, after time.Duration, try func(waited time.Duration) bool) {
	m, began := ds.c.Machine(slot), ds.c.Now()
	var again func()
	again = func() {
		if ds.c.Machine(slot) == m && (ds.c.Paused(slot) || !try(ds.c.Now()-began)) {
			ds.c.After(saveDelay, again)
		}
	}
	ds.c.After(after, again)
}

// save writes what has changed in a running node.
func (ds *disks) save(slot int) {
	j, m := &ds.of[slot], ds.c.Machine(slot)
	changes := m.SharedChanges()
	if changes != nil {
		j.records = append(j.records, cloned(changes)...)
	}
	j.saves++
	if changes == nil || j.saves%compactEvery == 0 {
		ds.compare(slot)
		j.records = stateOf(m)
	}
	j.edition, j.data = m.SharedEdition(), ds.oracle.Flushed(slot)
	if ds.s.losesUnsaved() {
		j.rest, j.summary = ds.c.Backup(slot), ds.summarize(m)
	}
}

// compare checks that the journal of a node leads to its present state.
func (ds *disks) compare(slot int) {
	records := ds.of[slot].records
	if records == nil {
		return
	}
	ds.checker.Noted(check.S2)
	if !slices.EqualFunc(ds.recovered(slot, records), stateOf(ds.c.Machine(slot)), bytes.Equal) {
		ds.noteFlaw(slot, "its saved changes do not lead to its state")
	}
}

// recovered returns the state with which a node starts from a journal.
func (ds *disks) recovered(slot int, records [][]byte) [][]byte {
	state, err := facts.Recover(records)
	if err != nil {
		ds.noteFlaw(slot, "it cannot read what it has saved")
		state = facts.Salvage(records)
	}
	return cloned(state)
}

func (ds *disks) summarize(m *core.Machine) summary {
	s, state := summary{roots: m.SharedRoots(), forgotten: ds.sharing.forgottenAt(m)}, m.SharedState()
	for b := range state.Records() {
		s.bytes += len(b)
	}
	hash, expiring := fnv.New64a(), false
	for e := range m.SharedSnapshot().From("") {
		_, _ = hash.Write(e.AppendWrite(nil)) // it never fails
		expiring = expiring || e.Expires() != 0
	}
	s.entries, s.keeps = hash.Sum64(), m.SharedForgetting() && !expiring
	return s
}

func (ds *disks) noteFlaw(slot int, what string) {
	ds.flaw = cmp.Or(ds.flaw, &check.Violation{Invariant: check.S2, Seed: uint64(ds.s.Seed), Time: ds.c.Now(), Node: slot, What: what})
}

func stateOf(m *core.Machine) [][]byte {
	state := m.SharedState()
	return cloned(state.Records())
}

func cloned(records iter.Seq[[]byte]) (all [][]byte) {
	for b := range records {
		all = append(all, slices.Clone(b))
	}
	return all
}

// hang makes the disk of a running node hang for a time.
func (ds *disks) hang(slot int, length time.Duration) {
	j := &ds.of[slot]
	if ds.c.Machine(slot) == nil || j.hung != nil {
		return
	}
	held := new(hang)
	if ds.discovery != nil {
		held.catalog = ds.discovery.hosts[slot].disk
	}
	j.hung = held
	ds.after(length, func() {
		if j.hung == held {
			j.hung = nil
		}
	})
}

// resume ends all hangs.
func (ds *disks) resume() {
	for slot := range ds.of {
		ds.of[slot].hung = nil
	}
}

// cutPower ends the process of a node without a last save.
func (ds *disks) cutPower(slot int) {
	ds.of[slot].unsaved = true
	ds.c.Kill(slot)
}

// stopping leaves a node with what its journal holds. It is called before the oracle is told.
func (ds *disks) stopping(slot int) {
	j := &ds.of[slot]
	if !ds.s.Disks {
		return
	}
	if j.hung == nil && !j.unsaved {
		ds.save(slot)
		ds.compare(slot)
		j.rest, j.summary = ds.c.Backup(slot), ds.summarize(ds.c.Machine(slot))
	}
}

// stopped gives a node its disk for the next start. left is what its readers were last shown.
func (ds *disks) stopped(slot int, left *oracle.Data) {
	j := &ds.of[slot]
	if j.hung != nil {
		ds.marker.count(markUnsaved, 1)
		if ds.discovery != nil {
			ds.discovery.hosts[slot].old = j.hung.catalog
			ds.discovery.rollback(slot, false)
		}
	} else if !j.unsaved {
		j.data = left
	}
	j.hung = nil
	if ds.s.Disks {
		ds.roster.restore(slot, image{j.rest.WithFacts(ds.recovered(slot, j.records)), j.data})
	}
}

// damaged returns the disk of a node that is down, as it is read after one of its records was destroyed.
func (ds *disks) damaged(slot, fault int) image {
	j := &ds.of[slot]
	if len(j.records) == 0 {
		return image{}
	}
	l := luckOf(ds.s.Seed, fault, slot, 0)
	at := int(l.below(uint64(len(j.records))))
	return image{backup: j.rest.WithFacts(cloned(facts.Salvage(slices.Delete(slices.Clone(j.records), at, at+1))))}
}

// losesUnsaved reports whether a node may have to start from a save that was not its last act.
func (s *Schedule) losesUnsaved() bool { return s.uses(powerCut) || s.uses(HungDisk) }
