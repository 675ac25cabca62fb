package hearsay

import (
	"context"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
)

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
