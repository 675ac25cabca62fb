package federation

import (
	"context"
	"errors"
	"net/http"
	"time"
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

// Request is an HTTP request for another datacenter.
type Request struct {
	Datacenter string
	Method     string
	Path       string // escaped
	Query      string // encoded, and without the parameters that the other fields stand for
	Token      string
	Body       []byte `json:"-"`

	// A read with an Index is a blocking query that takes up to Wait. If Source is set, the index
	// counts only at the agent that [Response.Source] names so, and any other answers at once.
	Index  uint64
	Source string
	Wait   time.Duration
	// Follow accepts a kept response as long as a blocking query keeps it current, and starts that query.
	Follow bool
	// Stale accepts the last response while the datacenter is unreachable.
	Stale bool `json:"-"`
	// wasStale says that the response with that Index came from a gateway that was not current.
	wasStale bool
}

// timeout returns how long a remote gateway may take. Agents add up to a sixteenth to a wait.
func (r *Request) timeout() time.Duration {
	if isRead(r.Method) {
		return r.Wait + r.Wait/16 + readTimeout
	}
	return r.Wait + writeTimeout
}

// Response is the answer of another datacenter. Its header and body are shared, and never change.
type Response struct {
	Status int
	Header http.Header
	Body   []byte `json:"-"`
	Index  uint64 // 0: none
	Source string // identifies the agent, and its run, to which the index belongs
	// Staleness is set by the last stage. Between stages it travels in Header.
	Staleness `json:"-"`
}

// watchable reports whether a response is a state that a blocking query can follow.
func (r *Response) watchable() bool {
	return r.Index != 0 && (r.Status == http.StatusOK || r.Status == http.StatusNotFound)
}

// doer is a stage on the way of a request.
type doer func(context.Context, Request) (*Response, error)

// pause waits, and reports false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
