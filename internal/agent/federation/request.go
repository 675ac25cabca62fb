package federation

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
)

// Errors of a request that has no response.
var (
	// ErrUnknown means that no gateway has a link to the datacenter. Clients of Consul know the text.
	ErrUnknown = errors.New("No path to datacenter") //nolint:staticcheck // as in Consul
	// ErrUnreachable means that the datacenter is known, but has not answered.
	ErrUnreachable = errors.New("unreachable")
)

const (
	// bodyMax bounds a response in bytes. That is room for 25,000 instances.
	bodyMax = 32 << 20
	// readTimeout is how long a remote gateway may take for a read, beyond the wait of a blocking query.
	// A dead one is found sooner, by probes.
	readTimeout = 10 * time.Second
	// writeTimeout is the same for a write, which may wait for copies.
	writeTimeout = 30 * time.Second
)

// Names of package watch that users of this one need.
type (
	Request   = watch.Request
	Response  = watch.Response
	Staleness = watch.Staleness
	Rights    = watch.Rights
)

// Constants of package watch that users of this one need, and how long a link may be silent before that is noticed.
const (
	Urgent     = watch.Urgent
	StaleMax   = watch.StaleMax
	SilenceMax = probeEvery + probeTimeout
)

// timeoutOf returns how long a remote gateway may take. Agents add up to a sixteenth to a wait.
func timeoutOf(r *Request) time.Duration {
	if isRead(r.Method) {
		return r.Wait + r.Wait/16 + readTimeout
	}
	return r.Wait + writeTimeout
}

// doer answers a request.
type doer func(context.Context, Request) (*Response, error)
