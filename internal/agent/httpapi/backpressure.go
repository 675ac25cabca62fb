package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// whenAdmitted makes a write of shared facts, and waits for a bounded time if the node's backlog is too large.
// It may call write several times. The argument size is the number of bytes that the request holds meanwhile.
// The agent's internal records, such as tokens, are admitted despite a backlog, so their handlers do not need to wait.
func (b *backend) whenAdmitted(r *http.Request, size int64, write func() error) error {
	err := b.writes.Do(r.Context(), size, write)
	if !errors.Is(err, context.Canceled) {
		return err
	}
	if c := callerOf(r); c != nil && c.ended.Load() != nil {
		return *c.ended.Load()
	}
	// The other cause of a cancellation is a client that has disconnected, and reads no response.
	return refuse(http.StatusServiceUnavailable, api.ReasonClosed, "the agent is shutting down, and has not completed the write")
}

// bodySize returns an upper bound for the size of a JSON body that a handler has accepted.
func bodySize(r *http.Request) int64 {
	if r.ContentLength < 0 {
		return api.BodyMax
	}
	return r.ContentLength
}
