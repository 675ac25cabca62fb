package copies

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// A lenient wait is that of an agent's ordinary write. It must end well in a partition, and whichever disks are full
// or hang, as long as one disk takes the write.
//
// Its time begins when the wait for readers ends, which already allows for backlogs, large values and slow links. From
// then on it waits only for members that show the write, since the others cannot save it. A disk that lets the time
// run out is excused, so that the next writes do not wait for it.

const (
	// othersWait is how long further disks may take, or othersLate times the patience for one disk where members are far
	// apart. That leaves room for a few stand-ins in a row.
	othersWait = time.Second
	othersLate = 3
	// anyoneWait is how long the first disk of another member may take. A member reports a disk that hangs after 8 s.
	anyoneWait = 10 * time.Second
	// excuse is how long a disk is excused, unless it answers. One that hangs reports a failure within that time.
	excuse = anyoneWait
)

// ownDisk is what is known of the saves of this node, whoever has asked for them.
type ownDisk struct {
	late    effect.Timer // is due when the save that is under way is late
	excused effect.Timer
}

// onSaveBegun notes that the own disk has begun a save.
func (w *Writer) onSaveBegun(now member.Time) {
	w.own.late.Start(now, saveTime)
	w.due = min(w.due, w.own.late.Deadline())
}

// onSaveEnded notes that the save is over.
func (w *Writer) onSaveEnded(now member.Time, failed bool) {
	w.own.late.Stop()
	noteAnswer(now, &w.own.excused, failed)
}

// noteAnswer ends the excuse of a disk that works again, and renews that of one that has failed.
func noteAnswer(now member.Time, excused *effect.Timer, failed bool) {
	if failed && excused.Running(now) {
		excused.Start(now, excuse)
	} else {
		excused.Stop()
	}
}

// OnConfirmed notes that the wait for readers beside a wait has ended, and without which members.
func (w *Writer) OnConfirmed(wait *Wait, lacking []member.NodeID) {
	wait.confirmed, wait.Lacking = true, lacking
	w.changed = true
	if wait.ThenConfirmed != nil {
		wait.ThenConfirmed()
	}
}

// judgeLenient returns the outcome of a lenient wait. lacksZones says that it should wait for a disk in another zone.
func (w *Writer) judgeLenient(now member.Time, wait *Wait, t tally, lacksZones bool) Outcome {
	wait.sawDisk = wait.sawDisk || t.anyDisk
	if !wait.confirmed {
		return Pending
	}
	if wait.forOthers.Stopped() {
		patience := saveTime + saveTrips*w.cfg.Congestion.Overall().Mean
		wait.forOthers.Start(now, max(othersWait, othersLate*patience))
		wait.forAnyone.Start(now, anyoneWait)
	}
	if t.saved == 0 {
		return w.judgeUnsaved(now, wait, t)
	}
	lacksDisks := t.saved < t.wanted && t.awaited > 0
	if (lacksDisks || lacksZones) && wait.forOthers.Running(now) {
		return Pending
	}
	if lacksDisks {
		w.excuseLate(now, wait)
	}
	return Reached
}

// judgeUnsaved returns the outcome of a lenient wait whose write is on no disk so far.
func (w *Writer) judgeUnsaved(now member.Time, wait *Wait, t tally) Outcome {
	switch {
	case w.needsOwnDisk(wait): // a slow disk that makes progress may take any time
		return Pending
	case t.likely > 0 && wait.forAnyone.Running(now):
		return Pending
	case wait.sawDisk, w.hasDeadDisk():
		return Unsaved
	}
	return Reached
}

// hasDeadDisk reports whether a dead member is known to have a disk. A cluster does not become one without disks by a crash.
func (w *Writer) hasDeadDisk() bool {
	for id, h := range w.holdings { //purity:ok the result does not depend on the order
		if _, state, _ := w.cfg.Members.Reach(id); state == member.Dead && h.hasDisk() {
			return true
		}
	}
	return false
}

// excuseLate excuses the disks that were asked for the write of a wait, and have not answered.
func (w *Writer) excuseLate(now member.Time, wait *Wait) {
	if w.needsOwnDisk(wait) {
		w.own.excused.Start(now, excuse)
	}
	for id := range w.cfg.Members.Others() {
		if h := w.holdings[id]; h.overdue() {
			h.excused.Start(now, excuse)
			w.holdings[id] = h
		}
	}
}

// lenientDue returns when time alone can next change how the lenient waits stand.
func (w *Writer) lenientDue(now member.Time) member.Time {
	due := member.Never
	note := func(t effect.Timer) {
		if t.Running(now) {
			due = min(due, t.Deadline())
		}
	}
	note(w.own.late)
	for _, wait := range w.waits {
		note(wait.forOthers)
		note(wait.forAnyone)
	}
	return due
}
