package locks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"
)

// Checking a password is expensive for etcd, so the pause after a failed login doubles from loginPauseMin. A member
// that did not respond may only lack a leader, so its pauses stay much shorter than the life of a session.
const (
	loginPauseMin   = time.Second
	silentPauseMax  = 8 * time.Second
	refusedPauseMax = 30 * time.Second
)

var errLoginLate = errors.New("no response to the login in time")

// login holds the auth token that all requests share.
type login struct {
	token  atomic.Pointer[string] // nil if a login is due; empty if etcd needs none
	busy   chan struct{}          // has an element during a login
	failed sync.Map               // of failedLogin, by the index of the member
}

// failedLogin is the last of a series of logins that have reached a member and failed. The zero value stands for none.
type failedLogin struct {
	err      error
	password string
	pause    time.Duration
	until    time.Time
}

// next returns the state after another failure. The jitter spreads the logins of agents that have failed together.
func (f failedLogin) next(password string, err error) failedLogin {
	limit := silentPauseMax
	if isRefusal(err) {
		limit = refusedPauseMax
	}
	pause := min(max(2*f.pause, loginPauseMin), limit)
	return failedLogin{err, password, pause, time.Now().Add(pause - rand.N(pause/2))}
}

// authenticated sends a request with the auth token. If the token has expired, etcd has not applied the request, so
// even a commit can be sent again after a new login.
func (c *client) authenticated(ctx context.Context, m *member, req request) (*response, error) {
	for renewed := false; ; renewed = true {
		token, err := c.token(ctx, m)
		if err != nil {
			return nil, err
		}
		r, err := c.exchange(ctx, m, *token, req)
		// With mutual TLS, etcd takes a request without a token for a request of its own gateway, and denies it.
		needsLogin := errors.Is(err, errToken) || (errors.Is(err, errDenied) && *token == "")
		if !needsLogin || c.User == "" || renewed {
			return r, err
		}
		c.login.token.CompareAndSwap(token, nil)
	}
}

// token returns the auth token, and logs in if there is none. The login continues if the caller gives up, because
// during an outage a request has less time than a login may need.
func (c *client) token(ctx context.Context, m *member) (*string, error) {
	if c.User == "" {
		return new(""), nil
	}
	l := &c.login
	select {
	case l.busy <- struct{}{}:
	case <-ctx.Done():
		return nil, errLoginLate
	}
	if token := l.token.Load(); token != nil {
		<-l.busy
		return token, nil
	}
	token, done := new(""), make(chan error, 1)
	go func() {
		var err error
		if *token, err = c.logInUnlessPaused(m); err == nil {
			l.failed.Clear()
			l.token.Store(token)
		}
		<-l.busy
		done <- err
	}()
	select {
	case err := <-done:
		return token, err
	case <-ctx.Done():
		return nil, errLoginLate
	}
}

// logInUnlessPaused repeats the member's last error during a pause. A new password ends the pause.
func (c *client) logInUnlessPaused(m *member) (token string, err error) {
	password, err := c.Password()
	if err != nil {
		return "", fmt.Errorf("%w: %w", errToken, err)
	}
	stored, _ := c.login.failed.Load(m.index)
	last, _ := stored.(failedLogin)
	if last.password == password && time.Now().Before(last.until) {
		return "", last.err
	}
	ctx, cancel := context.WithTimeout(c.open, attemptTimeout)
	defer cancel()
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }}
	token, err = c.logIn(httptrace.WithClientTrace(ctx, trace), m, password)
	if err != nil && sent.Load() {
		c.login.failed.Store(m.index, last.next(password, err))
	}
	return token, err
}

func (c *client) logIn(ctx context.Context, m *member, password string) (token string, err error) {
	r, err := c.exchange(ctx, m, "", request{path: "auth/authenticate", body: object{"name": c.User, "password": password}})
	if errors.Is(err, errAuthIsOff) { // agents can get their passwords before etcd requires them
		return "", nil
	} else if err != nil {
		return "", err
	}
	return r.Token, nil
}
