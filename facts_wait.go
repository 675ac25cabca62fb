package hearsay

import (
	"context"
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

// This file has what a write waits for. A call changes the store in one turn of the node with apply, or in many
// with [kv.Replica.Write], and then ends with finish.

// syncs reports whether a write with these terms and no copies waits for the disk.
func (t Terms) syncs() bool { return !t.NoSync && !t.Lease }

// deletes adapts the terms of a call that deletes an entry, which may be nil. Unlike a lease, an ordinary value would
// return after a crash, so its deletion waits for the disk even on the terms of a lease.
func (f *Facts) deletes(e *facts.Entry) {
	if e != nil && !e.Leased() {
		f.terms.Lease = false
	}
}

// expect gives a call the wait for copies that its terms ask for, unless it has one.
func (f *Facts) expect() {
	if f.wait == nil && f.terms.Copies != 0 && !f.unsaved {
		f.wait = &kv.Wait{Replica: f.replica, Copies: f.terms.Copies}
	}
}

// apply makes the writes of a call, and begins their wait for copies in the same turn of the node.
func (f *Facts) apply(ctx context.Context, write func(kv.Machine, func(core.Input))) error {
	f.expect()
	wait := f.wait
	if wait == nil {
		return f.replica.Write(ctx, write)
	}
	return f.replica.Write(ctx, func(m kv.Machine, step func(core.Input)) {
		next := m.SharedDot()
		write(m, step)
		if m.SharedDot() != next {
			wait.Wrote(m, step)
		}
	})
}

// abandon ends a call that has failed after some of its writes.
func (f *Facts) abandon(ctx context.Context) {
	if f.wait != nil {
		f.wait.Abandon(ctx)
	}
}

// finish ends a call whose writes are in effect. It must also be called if there was nothing to write, since the
// change that has made the call needless may not be on a disk yet.
func (f Facts) finish(ctx context.Context) error {
	f.expect()
	switch {
	case f.unsaved:
	case f.wait != nil:
		return missingCopies(f.wait.End(ctx), f.terms.Copies)
	case f.terms.syncs():
		if _, err := f.replica.Save(ctx); err != nil {
			return unsavedError{"disk", err}
		}
	}
	return nil
}

// finishAll is finish for [Facts.PutAll], whose writes have terms of their own.
func (f Facts) finishAll(ctx context.Context, writes []FactWrite) error {
	least, most, syncs := f.terms.Copies, f.terms.Copies, false
	for i := range writes {
		terms := writes[i].Terms
		least, most, syncs = min(least, terms.Copies), max(most, terms.Copies), syncs || terms.syncs()
	}
	// Neither a number of disks nor all of them includes the other, since the live members may be fewer.
	if least < 0 && most > 0 {
		if err := f.On(Terms{Copies: most}).finish(ctx); err != nil {
			return err
		}
	}
	if least < 0 {
		most = least
	}
	return f.On(Terms{Copies: most, NoSync: f.terms.NoSync || !syncs}).finish(ctx)
}

// missingCopies returns the error of a write that has waited for copies; nil if it has them.
func missingCopies(r kv.Result, copies int) error {
	const everyDisk = "the disks of all members"
	switch {
	case r.Stale:
		return unsavedError{everyDisk, fmt.Errorf("this node is stale or has not joined its cluster: %w", r.Err)}
	case r.Err != nil && copies < 0:
		return unsavedError{everyDisk, r.Err}
	case r.Err != nil:
		return unsavedError{"enough disks", fmt.Errorf("%d of %d copies: %w", r.Disks, copies, r.Err)}
	case r.Disks < copies && !r.Idle:
		return unsavedError{"enough disks", fmt.Errorf("%d of %d copies: members have no data directory", r.Disks, copies)}
	}
	return nil
}

// unsavedError is an [ErrUnsaved] of a write that is not on the disks which its terms ask for.
type unsavedError struct {
	disks  string
	reason error
}

// Error implements error.
func (e unsavedError) Error() string {
	return "the write is in effect, but not on " + e.disks + " yet: " + e.reason.Error()
}

// Unwrap returns [ErrUnsaved] and the reason.
func (e unsavedError) Unwrap() []error { return []error{ErrUnsaved, e.reason} }
