package sim

import "context"

// AwaitClosed lets time pass until a channel is closed, and reports whether it is.
func (r replica) AwaitClosed(ctx context.Context, closed <-chan struct{}) bool {
	return r.wait(ctx, func() bool {
		select {
		case <-closed:
			return true
		default:
			return false
		}
	}) == nil
}
