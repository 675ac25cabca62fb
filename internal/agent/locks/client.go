package locks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
)

const (
	// attemptTimeout is how long a member may take before the next member is tried.
	attemptTimeout = 2 * time.Second
	// patience is how long etcd may fail before requests do. It covers an election. It counts from the agent's first
	// failure, so that a holder that is cut off uses up its client's retries before its session can expire.
	patience = 5 * time.Second
	// outageTimeout is the time for the single attempt that a request gets after that.
	outageTimeout = 500 * time.Millisecond
	retryPause    = 50 * time.Millisecond
	// connsMax bounds the connections to a member, except for watches. Many blocking queries may wake at once.
	connsMax = 64

	txnPath = "kv/txn"
)

// request is a call of the gateway.
type request struct {
	path    string
	body    object
	pages   int  // how many ranges the response must have if its conditions hold
	commits bool // etcd must not get it twice: the second attempt would report as refused what the first has written
	// afterRead makes the member serve a linearizable read first, so that it knows of any new leader.
	afterRead bool
}

var errIncomplete = errors.New("the response is incomplete")

// client sends all requests to one member of etcd until that member fails. It is safe for concurrent use.
type client struct {
	Config
	calls, streams *tlsfiles.Transport
	login          login
	longReads      chan struct{}   // has an element for each long read
	open           context.Context // ends with [Store.Run]
	close          context.CancelFunc
	id             atomic.Pointer[string] // the content of idRow; nil before the first read
	foreign        sync.Map               // has the index of each member that was last seen with another store

	mu     sync.Mutex
	member *member
	health health
}

// member is a member of etcd for as long as the client uses it.
type member struct {
	index int
	inUse context.Context // ends when the client moves on
	leave context.CancelFunc

	confirmed atomic.Pointer[time.Time] // when it last showed the ID of the store
}

func newMember(index int) *member {
	ctx, cancel := context.WithCancel(context.Background())
	return &member{index: index, inUse: ctx, leave: cancel}
}

// health is what the past requests have shown.
type health struct {
	clusterID    uint64
	responded    time.Time // when etcd last did
	failingSince time.Time // when the current outage began
	failure      error     // the last error of that outage; nil if there is no outage
	refusal      error     // needs an operator; only a successful probe clears it

	succeeded, refused, failed uint64
}

// failingFor returns the length of the current outage.
func (h health) failingFor() time.Duration {
	if h.failure == nil {
		return 0
	}
	return time.Since(h.failingSince)
}

func newClient(cfg Config) *client {
	dialer := &tlsfiles.Dialer{Dial: cfg.dial, Config: cfg.TLS, Timeout: attemptTimeout, Settings: tlsfiles.Settings{CA: "etcd-ca", Cert: "etcd-cert"}}
	if dialer.Dial == nil {
		dialer.Dial = (&net.Dialer{Timeout: attemptTimeout}).DialContext
	}
	open, cancel := context.WithCancel(context.Background())
	return &client{
		open: open, close: cancel,
		Config: cfg, member: newMember(0), login: login{busy: make(chan struct{}, 1)}, longReads: make(chan struct{}, longReadsMax),
		calls:   dialer.Transport(&http.Transport{MaxConnsPerHost: connsMax, MaxIdleConnsPerHost: connsMax, IdleConnTimeout: time.Minute}),
		streams: dialer.Transport(&http.Transport{DisableKeepAlives: true}),
	}
}

func (c *client) state() (*member, health) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.member, c.health
}

// isResponsive reports whether the current member has just responded. Otherwise a commit should follow a read, which
// can look for a working member without the risk of an unknown outcome.
func (c *client) isResponsive() bool {
	_, h := c.state()
	return h.failure == nil && time.Since(h.responded) < attemptTimeout
}

// call tries the members in turn until one responds, or etcd has failed for too long.
func (c *client) call(ctx context.Context, req request) (*response, error) {
	begun := time.Now()
	left := func() time.Duration {
		_, h := c.state()
		return patience - max(h.failingFor(), time.Since(begun))
	}
	for {
		timeout := min(max(left(), outageTimeout), attemptTimeout)
		if req.commits {
			timeout = patience
		}
		r, err := c.attempt(ctx, req, timeout)
		if err == nil || errors.Is(err, ErrUnknown) || isRefusal(err) {
			return r, err
		}
		if left() <= 0 || !sleep.For(ctx, retryPause) {
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
}

// attempt sends a request to the current member, and records the result. The request continues if the caller gives up.
// Otherwise an agent with only impatient clients would never learn that its member is silent.
func (c *client) attempt(caller context.Context, req request, timeout time.Duration) (*response, error) {
	if err := caller.Err(); err != nil {
		return nil, err
	}
	var r *response
	done := make(chan error, 1)
	go func() {
		begun := time.Now()
		ctx, cancel := context.WithTimeout(c.open, timeout)
		defer cancel()
		m, _ := c.state()
		var err error
		if r, err = c.inStore(ctx, m, req); err != nil {
			err = c.explain(m, err)
		}
		c.record(m, begun, r, err)
		done <- err
	}()
	select {
	case err := <-done:
		return r, err
	case <-caller.Done():
	}
	if req.commits {
		return nil, fmt.Errorf("%w; %w", caller.Err(), ErrUnknown)
	}
	return nil, caller.Err()
}

// explain adds the settings that an operator should check to an error of a member.
func (c *client) explain(m *member, err error) error {
	url := strings.TrimSuffix(c.URLs[m.index], "/")
	switch {
	case errors.Is(err, errPassword):
		return fmt.Errorf("%w; check etcd-user %q and etcd-password-file", err, c.User)
	case errors.Is(err, errDenied) && c.User == "":
		return fmt.Errorf("%w; set etcd-user and etcd-password-file", err)
	case errors.Is(err, errDenied):
		return fmt.Errorf("%w; etcd-user %q must be allowed to read and write below etcd-root %q", err, c.User, c.Root)
	case isRefusal(err):
		return err
	case strings.HasSuffix(url, ":2380"):
		return fmt.Errorf("%s (etcd usually serves clients on port 2379): %w", url, err)
	}
	return fmt.Errorf("%s: %w", url, err)
}

func (c *client) record(m *member, begun time.Time, r *response, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := &c.health
	switch {
	case err == nil:
		h.succeeded++
		h.responded, h.failure = time.Now(), nil
		if r.Header.ClusterID != 0 {
			h.clusterID = r.Header.ClusterID
		}
	case isRefusal(err):
		h.refused++
		if errors.Is(err, errRefused) || errors.Is(err, errToken) {
			h.refusal, h.failure = err, nil
		}
	default:
		h.failed++
		if errors.Is(err, errOtherStore) {
			c.foreign.Store(m.index, true)
		}
		if h.failure == nil {
			h.failingSince = begun
			if h.responded.After(begun) {
				h.failingSince = h.responded
			}
		}
		h.failure = err
		if c.member == m {
			m.leave()
			c.member = newMember((m.index + 1) % len(c.URLs))
			go c.calls.CloseIdleConnections() // they may be as dead as the one that has failed
		}
	}
}

func (c *client) setRefusal(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.health.refusal = err
}

// exchange sends a request once. The error wraps [ErrUnknown] if it is a commit that etcd may have applied.
func (c *client) exchange(ctx context.Context, m *member, token string, req request) (*response, error) {
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	r, err := c.roundTrip(ctx, m, token, req)
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("no response in time")
	}
	// Other refusals prove nothing. For example, etcd applies the write that exceeds its quota, and then reports an error.
	notApplied := !connected.Load() || errors.Is(err, errToken) || errors.Is(err, errDenied) || errors.Is(err, ErrTooLarge)
	if err != nil && req.commits && !notApplied {
		return nil, fmt.Errorf("%w; %w", err, ErrUnknown)
	}
	return r, err
}

func (c *client) roundTrip(ctx context.Context, m *member, token string, req request) (*response, error) {
	resp, err := c.post(ctx, c.calls, m, token, req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, readBytesMax))
	if err != nil {
		return nil, err
	}
	r, err := decodeResponse(resp.Status, body)
	if err != nil && resp.StatusCode == http.StatusNotFound && !isRefusal(err) {
		return nil, fmt.Errorf("%w; this is not etcd's port for clients, or its JSON gateway is off", err)
	}
	if err != nil {
		return nil, err
	}
	hasFailedCondition := req.body["compare"] != nil && !r.Succeeded
	if !hasFailedCondition && len(r.Responses) < req.pages {
		return nil, errIncomplete
	}
	return r, nil
}

// post uses a transport directly, so that no redirect can repeat a commit or take the token elsewhere.
func (c *client) post(ctx context.Context, t *tlsfiles.Transport, m *member, token string, req request) (*http.Response, error) {
	url := strings.TrimSuffix(c.URLs[m.index], "/") + "/v3/" + req.path
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(encode(req.body)))
	if err != nil {
		return nil, err
	}
	if token != "" {
		r.Header.Set("Authorization", token)
	}
	if t == c.streams {
		r.Header.Set("Grpc-Metadata-Hasleader", "true") // a member that loses its leader then ends the watch
	}
	return t.RoundTrip(r)
}
