package view

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/facts"
)

// FactWrite is one write of [Facts.PutAll]: a value for a key, with terms of its own.
type FactWrite struct {
	Key, Value string
	Terms      Terms
}

// putBatch is how many keys are written in one turn of the node: some 100 µs.
const putBatch = 64

// PutAll writes facts one after another, much faster than as many calls of [Facts.Put]. It skips
// a write if the key already has the same value and flags, and neither of the two has a TTL or a
// lease. It skips nothing while the node is stale or misses members, since another member may then
// have another value. A skipped write does not override an earlier change that this node has not
// received yet. Use Put if that matters.
//
// PutAll stops at the first write that fails. taken is how many writes come before that one, and
// changed how many of these were new to this node. On [ErrFactsBusy] wait a little and continue with
// writes[taken:]. Errors are those of [Facts.Put].
func (f Facts) PutAll(ctx context.Context, writes []FactWrite) (taken, changed int, err error) {
	for batch := range slices.Chunk(writes, putBatch) {
		var refused error
		err := f.replica.Write(ctx, func(m Machine, step func(core.Input)) {
			maySkip := !f.rewrites && f.lacksNothing()
			for i := range batch {
				w := &batch[i]
				in, err := f.On(w.Terms).write(w.Key, w.Value)
				isHeld := err == nil && holds(m.Shared(in.Key), w)
				if isHeld && maySkip {
					taken++
					continue
				}
				if err == nil {
					step(&in)
					err = in.Err
				}
				if isHeld && f.rewrites && errors.Is(err, ErrFactsFull) { // an equal value takes no more room, whoever wrote it first
					in.Restores = true
					step(&in)
					err = in.Err
				}
				if err != nil {
					refused = fmt.Errorf("put fact %q: %w", w.Key, err)
					return
				}
				taken++
				if !isHeld {
					changed++
				}
			}
		})
		if err = errors.Join(err, refused); err != nil {
			return taken, changed, err
		}
	}
	return taken, changed, nil
}

// lacksNothing reports whether the node has evidence that no member has other facts than it. Real and
// simulated nodes know that; any other replica has no members.
func (f Facts) lacksNothing() bool {
	r, ok := f.replica.(interface{ Freshness() Freshness })
	if !ok {
		return true
	}
	fresh := r.Freshness()
	return fresh.Age == 0 && len(fresh.Missing) == 0 && len(fresh.Behind) == 0
}

// holds reports whether a key already has what is to be written, without a TTL or a lease.
func holds(e *facts.Entry, w *FactWrite) bool {
	return e != nil && e.Value() == w.Value && e.Flags() == w.Terms.Flags &&
		e.Expires() == 0 && !e.Leased() && w.Terms.TTL == 0 && !w.Terms.Lease
}
