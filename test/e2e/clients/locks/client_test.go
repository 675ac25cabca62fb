//go:build e2e && linux

package locks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// mix is the distribution of requests. Reads are frequent, because they reveal what the writes have done.
var mix = []verb{get, get, get, get, put, cas, cas, remove, acquire, acquire, release, release}

// origin is the zero of the monotonic times in a history.
var origin = time.Now()

// client sends one request at a time to the agent on its host, and never repeats a request.
type client struct {
	t       *testing.T
	agent   *server
	session string
	random  *rand.Rand
	timeout time.Duration // of each request
	written atomic.Int64  // the number of writes that have succeeded
}

// run sends random requests for a key until ctx ends, and returns their history. It completes its last request.
func (c *client) run(ctx context.Context, key string) (history []operation) {
	var last entry
	for sleep.For(ctx, time.Duration(c.random.IntN(20))*time.Millisecond) {
		op := c.do(key, operation{
			verb:    mix[c.random.IntN(len(mix))],
			value:   fmt.Sprint(c.session, "/", len(history)),
			session: c.session,
			seen:    last,
		})
		history = append(history, op)
		switch {
		case op.outcome == unknown || op.outcome == failed:
			sleep.For(ctx, time.Second) // each unknown outcome can double the checker's work
		case op.verb == get:
			last = op.seen
		case op.outcome == succeeded:
			c.written.Add(1)
		}
	}
	return history
}

// do sends a request, and returns the operation with its result.
func (c *client) do(key string, op operation) operation {
	var err error
	accepted := true
	op.start = int64(time.Since(origin))
	if op.verb == get {
		op.seen, err = c.read(key)
	} else {
		accepted, err = c.write(key, op)
	}
	op.end = int64(time.Since(origin))
	if status, ok := errors.AsType[*statusError](err); ok && status.code < http.StatusInternalServerError {
		c.t.Errorf("%s %s: %v", op.verb, key, err)
	}
	switch {
	case err == nil && accepted:
		op.outcome = succeeded
	case err == nil:
		op.outcome = refused
	case op.verb == get || changedNothing(err):
		op.outcome = failed
	default:
		op.outcome = unknown
	}
	return op
}

// changedNothing reports whether a request never reached the agent, or got one of the errors for which the HTTP
// reference promises that nothing was changed.
func changedNothing(err error) bool {
	if status, ok := errors.AsType[*statusError](err); ok {
		return strings.HasPrefix(status.body, "etcd is unavailable") || strings.Contains(status.body, "other clients kept changing")
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

func (c *client) read(key string) (entry, error) {
	var pairs [1]struct {
		Value       []byte
		Session     string
		ModifyIndex uint64
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), c.timeout)
	defer cancel()
	err := c.agent.call(ctx, "GET", agentURL+"kv/"+key, "", &pairs)
	if status, ok := errors.AsType[*statusError](err); ok && status.code == http.StatusNotFound {
		return entry{}, nil
	}
	return entry{string(pairs[0].Value), pairs[0].Session, pairs[0].ModifyIndex}, err
}

func (c *client) write(key string, op operation) (accepted bool, err error) {
	method, url := "PUT", agentURL+"kv/"+key
	switch op.verb {
	case remove:
		method = "DELETE"
	case cas:
		url += fmt.Sprint("?cas=", op.seen.index)
	case acquire, release:
		url += fmt.Sprintf("?%s=%s", op.verb, op.session)
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), c.timeout)
	defer cancel()
	err = c.agent.call(ctx, method, url, op.value, &accepted)
	return accepted, err
}
