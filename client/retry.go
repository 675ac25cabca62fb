package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Retryable reports whether a read or a stream that failed with err may succeed if it is tried again
// unchanged. That is so if the agent is away, loading, stale or busy, or a proxy limits the rate. It is not so
// if the agent has refused the token or an argument. A write with such an error may have been made.
//
// The reason of a refusal decides, and not its status: on Consul's paths, 500 stands both for an agent
// that is loading and for some mistakes of the caller.
func Retryable(err error) bool {
	refusal, refused := errors.AsType[*Error](err)
	if !refused {
		_, broken := errors.AsType[*net.OpError](err)
		return broken || errors.Is(err, ErrUnavailable) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.DeadlineExceeded)
	}
	switch refusal.Reason {
	case api.ReasonNotReady, api.ReasonStale, api.ReasonClosed, api.ReasonUnreachable, api.ReasonUnavailable,
		api.ReasonConnections, api.ReasonBackpressure, api.ReasonTimeout, api.ReasonInternal:
		return true
	case "": // a proxy has answered in the agent's place
		busy := refusal.Status == http.StatusTooManyRequests || refusal.Status == http.StatusRequestTimeout
		return busy || (refusal.Status >= http.StatusInternalServerError && refusal.Status != http.StatusNotImplemented)
	}
	return false
}
