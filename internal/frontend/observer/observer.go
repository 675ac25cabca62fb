// Package observer derives what programs see from the events of a node's state machine. Real nodes, simulated nodes and
// the swarm's agents all use it, so that they follow the same three rules:
//
//   - Events tell what reads show. Metadata that becomes visible again is reported again (metadata.go).
//   - A hash ring waits for metadata that is on its way (tables.go), and keeps a member for its grace period (grace.go).
//   - Members that reach each other soon agree on which dead members are held (guard.go, dropped.go).
//
// The driver passes each event of the machine to [Observer.Note]. When [Observer.Poll] returns true, the driver calls
// [Observer.Settle] before it shows the members to readers. Between two steps, it gives the machine the input
// from [Observer.Write]. The package does no I/O, and reads no clock.
package observer

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/view"
)

// Observer follows one run of a node. It is not safe for concurrent use.
type Observer struct {
	lens Lens
	emit func(view.Event)

	membersChanged bool // since the last Settle
	listed         int  // the number of members at the last Settle
	loaded         bool // whether the node had its cluster's members at the last Settle
	owesDiskAnswer bool // this node has still to say that it has no disk; see disks.go

	returns returns
	tables  tables
	guard   guard
}

// New returns the observer of the machine behind a lens, which must have a guard. emit gets all events for programs,
// including the damped events.
func New(lens Lens, emit func(view.Event)) *Observer { return &Observer{lens: lens, emit: emit} }

// Note takes an event that the machine has just reported.
func (o *Observer) Note(now time.Time, e *core.Event) {
	isMeta := e.Kind == effect.MetaSet || e.Kind == effect.MetaDeleted
	if isMeta {
		o.guard.noteMeta(e)
		o.tables.noteMeta(o.lens.Machine, now, e)
		o.returns.noteMeta(e)
		o.noteDisk(e)
	}
	shown, isShown := o.lens.UndampedEvent(now, e)
	if !isShown {
		return
	}
	if !isMeta && !e.ID.IsZero() {
		o.membersChanged = true
		o.guard.noteMember(e)
		o.tables.noteMember(o.lens.Machine, now, e)
		o.returns.noteMember(e)
	}
	o.emit(shown)
}

// Poll reports whether [Observer.Settle] has work to do. Call it after steps of the machine, and at the deadline.
func (o *Observer) Poll(now time.Time) bool {
	o.tables.endWaits(o.lens.Machine, now)
	// No event announces a member that was already gone when this node learned of it.
	if o.lens.Machine.Len() != o.listed || o.isLoaded() != o.loaded {
		o.membersChanged = true
	}
	return o.membersChanged || o.owesDiskAnswer || o.tables.outdated || o.guard.isDue(now)
}

// Settle emits the remaining events for the steps so far, and updates the guard and the tables. It reports whether the
// guard's verdict has changed, which may affect any member.
func (o *Observer) Settle(now time.Time) (heldChanged bool) {
	if !o.Poll(now) {
		return false
	}
	o.listed, o.loaded = o.lens.Machine.Len(), o.isLoaded()
	o.repeatMetadata(now)
	if o.membersChanged || o.tables.outdated {
		o.updateTables(now)
	}
	if o.membersChanged || o.guard.isDue(now) {
		heldChanged = o.look(now)
	}
	o.membersChanged = false
	return heldChanged
}

// Deadline returns when to call [Observer.Poll] even without a step. The zero time means never.
func (o *Observer) Deadline() time.Time { return earliest(o.guard.next, o.tables.deadline()) }

func (o *Observer) isLoaded() bool {
	s := o.lens.Machine.Loading()
	return s.Err == nil && !s.Joining
}

// earliest returns the earlier of two times, where the zero time means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
