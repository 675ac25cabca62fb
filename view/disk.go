package view

import (
	"context"
	"errors"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
)

// Errors of saved state.
var (
	// ErrNoDataDir: the node keeps nothing on disk.
	ErrNoDataDir = errors.New("node has no data directory")
	// ErrFactsDamaged: the shared facts of an earlier epoch are not all as they were exported.
	ErrFactsDamaged = facts.ErrDamaged
)

// disk is the data directory of a real or simulated node.
type disk interface {
	// SaveWrites returns when all shared facts that the node has now are durable, or with the reason why they are not.
	SaveWrites(ctx context.Context) error
}

// syncs reports whether a write with these terms waits for the disk.
func (t Terms) syncs() bool { return !t.NoSync && !t.Lease }

// deletes adapts the terms of a call that deletes an entry, which may be nil. Unlike a lease, an ordinary value would
// return after a crash, so its deletion waits for the disk even on the terms of a lease.
func (f *Facts) deletes(e *facts.Entry) {
	if e != nil && !e.Leased() {
		f.terms.Lease = false
	}
}

// awaitDisk ends a call whose writes are in effect. It must also be called if there was nothing to write, since the
// change that has made the call needless may not be on the disk yet.
func (f Facts) awaitDisk(ctx context.Context) error {
	if f.disk == nil || !f.terms.syncs() {
		return nil
	}
	if err := f.disk.SaveWrites(ctx); err != nil {
		return unsavedError{err}
	}
	return nil
}

// unsavedError is an [ErrUnsaved] of the writer's own disk.
type unsavedError struct{ reason error }

// Error implements error.
func (e unsavedError) Error() string {
	return "the write is in effect, but not on disk yet: " + e.reason.Error()
}

// Unwrap returns [ErrUnsaved] and the reason.
func (e unsavedError) Unwrap() []error { return []error{ErrUnsaved, e.reason} }
