package locks

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// loginPause is the time for which a refused login is not repeated. Checking a password is expensive for etcd.
const loginPause = time.Second

// login holds the auth token that all requests share.
type login struct {
	token atomic.Pointer[string] // nil if a login is due; empty if etcd needs none

	busy      chan struct{} // has an element during a login, and guards the fields below
	refusal   error
	refusedAt time.Time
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

// token returns the auth token, and logs in if there is none.
func (c *client) token(ctx context.Context, m *member) (*string, error) {
	if c.User == "" {
		return new(""), nil
	}
	l := &c.login
	select {
	case l.busy <- struct{}{}:
		defer func() { <-l.busy }()
	case <-ctx.Done():
		return nil, errors.New("no response to the login in time")
	}
	if token := l.token.Load(); token != nil {
		return token, nil
	}
	if time.Since(l.refusedAt) < loginPause {
		return nil, l.refusal
	}
	token, err := c.logIn(ctx, m)
	if err == nil {
		l.token.Store(&token)
	} else if isRefusal(err) {
		l.refusal, l.refusedAt = err, time.Now()
	}
	return &token, err
}

func (c *client) logIn(ctx context.Context, m *member) (token string, err error) {
	password, err := c.Password()
	if err != nil {
		return "", fmt.Errorf("%w: %w", errToken, err)
	}
	r, err := c.exchange(ctx, m, "", request{path: "auth/authenticate", body: object{"name": c.User, "password": password}})
	if errors.Is(err, errAuthIsOff) { // agents can get their passwords before etcd requires them
		return "", nil
	} else if err != nil {
		return "", err
	}
	return r.Token, nil
}
