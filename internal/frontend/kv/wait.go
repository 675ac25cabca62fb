package kv

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Wait waits until the writes of a node are visible at the live members, and are on some disks. Programs use it
// through the terms of a write, and an agent for each request that has written.
//
// It covers all writes that the node has made when it begins. A call that repeats a failed one, and has nothing left
// to write, therefore waits for that one. A Wait is for one goroutine.
type Wait struct {
	Replica Replica
	// Copies is the number of disks, or negative for those of all live members.
	Copies int
	// Lenient makes fewer disks do if the others are late; see [copies.Wait].
	Lenient bool
	// Limit, unless it is 0, bounds the wait for the disks. The machine itself bounds the wait for readers.
	Limit time.Duration

	begun *replication // nil until the wait has begun
}

// Result says where the writes of a node are.
type Result struct {
	// Idle is set if the node has written nothing in its epoch. The counts are then 0.
	Idle bool
	// Alone is set if all other members that the node knows have left, or have been replaced.
	Alone bool
	// Stale is set if the wait was for all members, and has ended while the node could not tell who they are.
	Stale bool
	// Lacking are the names of the live members that may not show the writes.
	Lacking []string
	// Shown is how many live members are known to show them, and Disks how many have saved them. Wanted is the number
	// that [Wait.Copies] stands for.
	Shown, Disks, Wanted int
	// Err says why the wait has failed; nil if the writes are on enough disks, or on all that there are. It is
	// [copies.ErrUnsaved], [copies.ErrDot], or an error of [Replica.AwaitClosed].
	Err error
}

// replication is a [core.Replicate] with its result. The machine fills in the result, and then closes a channel.
type replication struct {
	input     core.Replicate
	result    Result   // without Lacking
	lacking   []string // the names of the members
	ended     chan struct{}
	confirmed chan struct{} // for lacking
}

// Wrote is called in the turn of the node that has made a write. Beginning the wait there saves a turn and a datagram.
func (w *Wait) Wrote(m Machine, step func(core.Input)) {
	if w.Copies >= 0 { // a wait for all members must not begin before the node knows who they are
		w.begin(m, step)
	}
}

// begin begins to wait for the last write of the node. A disk that has it has all earlier ones of the epoch.
func (w *Wait) begin(m Machine, step func(core.Input)) {
	if w.begun != nil {
		step(&core.Abandon{Wait: &w.begun.input})
	}
	r := &replication{ended: make(chan struct{}), confirmed: make(chan struct{})}
	in := &r.input
	in.Dot, in.Members, in.Lenient = m.SharedDot(), max(w.Copies, 0), w.Lenient
	in.Dot.Seq--
	idle := machineOf(m).Covered(in.Dot) == 0
	in.Then = func() {
		r.result = count(machineOf(m), in, in.Disks)
		r.result.Idle = idle
		if in.Outcome != copies.Reached {
			r.result.Err = (*copies.Wait)(in).Err()
		}
		close(r.ended)
	}
	in.ThenConfirmed = func() {
		for _, id := range in.Lacking {
			r.lacking = append(r.lacking, string(machineOf(m).NameOf(id)))
		}
		close(r.confirmed)
	}
	w.begun = r
	step(in)
}

// machineOf returns the machine of a real or simulated node. No exported signature names that type, because all importers
// of the root package would then compile its generic code.
func machineOf(m Machine) *core.Machine { return m.(*core.Machine) }

// IsOtherLive reports whether an ID is that of another member which is alive or suspect.
func IsOtherLive(m Machine, id member.NodeID) bool {
	v, known := machineOf(m).Lookup(id)
	return known && !v.Claim.State.Gone() && id != m.SharedDot().Origin
}

// End waits for the result. Whatever that is, the writes are in effect.
func (w *Wait) End(ctx context.Context) Result {
	forDisks := ctx
	if w.Limit > 0 {
		var cancel func()
		forDisks, cancel = context.WithTimeout(ctx, w.Limit)
		defer cancel()
	}
	if w.Copies >= 0 {
		return w.await(ctx, forDisks)
	}
	// A node that is cut off, or has yet to join, lists too few live members. It saves what it can, and waits for the others.
	for {
		wasCurrent := w.Replica.Current()
		result := w.await(ctx, forDisks)
		if result.Err != nil || (wasCurrent && w.Replica.Current()) {
			return result
		}
		if err := w.Replica.Until(forDisks, w.Replica.Current); err != nil {
			result.Stale, result.Err = true, err
			return result
		}
	}
}

// await runs one replication to its end.
func (w *Wait) await(ctx, forDisks context.Context) Result {
	if w.begun == nil {
		if err := w.Replica.Turn(ctx, w.begin); err != nil {
			return Result{Err: err}
		}
	}
	r := w.begun
	if err := w.Replica.AwaitClosed(forDisks, r.ended); err != nil {
		result := w.Abandon(ctx)
		result.Err = err
		return result
	}
	w.begun = nil
	result := r.result
	if errors.Is(result.Err, copies.ErrDot) && (result.Idle || w.Lenient) {
		w.saveHere(ctx, &result)
	}
	if result.Err == nil {
		result.Err = w.Replica.AwaitClosed(ctx, r.confirmed)
	}
	if result.Err == nil {
		result.Lacking = r.lacking
	}
	return result
}

// Abandon gives up the wait if it has begun, also after the end of ctx. It returns how far the writes have got.
func (w *Wait) Abandon(ctx context.Context) (result Result) {
	if w.begun == nil {
		return result
	}
	in := &w.begun.input
	w.begun = nil
	_ = w.Replica.Turn(context.WithoutCancel(ctx), func(m Machine, step func(core.Input)) { // a node that has stopped keeps no wait
		result = count(machineOf(m), in, machineOf(m).SavedOn(in.Dot))
		step(&core.Abandon{Wait: in})
	})
	return result
}

// saveHere stands in for a replication that has found no write of the node's present epoch. Other members promise nothing
// for the writes of an epoch that has just ended, but the node's own disk takes them.
func (w *Wait) saveHere(ctx context.Context, result *Result) {
	result.Err = nil
	saved, err := w.Replica.Save(ctx)
	if err != nil { // the data directory logs and counts that
		result.Err = copies.ErrUnsaved
	} else if saved && !result.Idle {
		result.Disks = 1
	}
}

// count returns where the write of a replication is, which is on some disks.
func count(m *core.Machine, in *core.Replicate, disks int) Result {
	r := Result{Disks: disks, Wanted: cmp.Or(in.Members, m.Live()), Alone: isAlone(m)}
	if !in.Lenient { // nobody reads it then, and it takes a look at each member
		r.Shown = m.Covered(in.Dot)
	}
	return r
}

// isAlone reports whether all other members have left, or have been replaced.
func isAlone(m *core.Machine) bool {
	if m.Live() > 1 {
		return false
	}
	for i := 1; i < m.Len(); i++ {
		if v := m.Member(i); v.Claim.State != member.Left && v.Standing != member.Replaced {
			return false
		}
	}
	return true
}

// WaitReplicated waits until some live members show an earlier write and have saved it; 0 stands for all of them.
// Unlike a [Wait], it does not wait for the other readers.
func WaitReplicated(ctx context.Context, r Replica, dot wire.Dot, members int) error {
	var outcome error
	in, ended := &core.Replicate{Dot: dot, Members: members}, make(chan struct{})
	in.Then = func() {
		outcome = (*copies.Wait)(in).Err()
		close(ended)
	}
	if err := r.Turn(ctx, func(_ Machine, step func(core.Input)) { step(in) }); err != nil {
		return err
	}
	if err := r.AwaitClosed(ctx, ended); err != nil {
		_ = r.Turn(context.WithoutCancel(ctx), func(_ Machine, step func(core.Input)) { step(&core.Abandon{Wait: in}) })
		return err
	}
	return outcome
}
