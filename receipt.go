package hearsay

import (
	"context"
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/view"
)

// Progress is how far a message has come, as far as its origin knows.
//
//	type Progress struct {
//		// Reached is how many members are known to have the message, the origin included. A few more
//		// may have it: a member that had to ask another one for the message counts only if a copy
//		// that was sent to it arrives as well.
//		Reached int
//		// Live is how many members were alive or suspect when the message was published, the origin
//		// included. A member that has joined since may have the message, too, and then counts in
//		// Reached.
//		Live int
//		// Elapsed is the time from publishing to the last change.
//		Elapsed time.Duration
//		// Done is set when nothing will change any more: all members were reached, or the origin has
//		// given up on the others. These get the message later, if they are alive, from any member
//		// that still keeps it.
//		Done bool
//	}
type Progress = view.Progress

// Receipt tells the publisher of a message how many members have it. Members add up the numbers
// on the way back, so that this costs the publisher a packet or two, and not one for each
// member. Its methods are safe for concurrent use.
type Receipt struct{ state driver.Receipt }

// ID returns the identity of the message.
func (r *Receipt) ID() MessageID { return r.state.ID() }

// Progress returns how far the message has come until now.
func (r *Receipt) Progress() Progress { return r.state.Progress() }

// Done returns a channel that is closed when the receipt will not change any more:
// [Progress.Done] is set, or the node has stopped.
func (r *Receipt) Done() <-chan struct{} { return r.state.Done() }

// Wait waits until [Progress.Done] is set, and returns the progress. If the context ends or the
// node stops first, the error is that of the context or [ErrClosed], and the progress is the
// latest one.
func (r *Receipt) Wait(ctx context.Context) (Progress, error) {
	var err error
	select {
	case <-r.Done():
		if p := r.Progress(); p.Done {
			return p, nil
		}
		err = ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	return r.Progress(), fmt.Errorf("receipt: %w", err)
}
