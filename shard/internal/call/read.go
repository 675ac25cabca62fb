package call

import (
	"context"
	"fmt"
	"runtime/debug"
	"strconv"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Guard runs a function of the program, and turns a panic into an error. It is for functions that may run at another member
// than their caller's, so that the result does not depend on where they run.
func Guard(node *hearsay.Node, what string, f func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			node.Logger().Error("a function of a map panicked", "function", what, "panic", cause, "stack", string(debug.Stack()))
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	return f()
}

// read makes a call that returns the entry of a key.
func (c *Caller) read(ctx context.Context, q *message.Request) (message.Entry, error) {
	r, err := c.do(ctx, q)
	if err == nil && r.Status == message.LoadIt {
		r, err = c.load(ctx, q, r.Version)
	}
	if err != nil {
		return message.Entry{}, err
	}
	return c.entryIn(q.Key, &r)
}

// entryIn returns the entry in the response to a read that has succeeded.
func (c *Caller) entryIn(key string, r *message.Response) (message.Entry, error) {
	if r.Status == message.Unmerged {
		return c.resolve(key, replica.Record(r.Value))
	}
	return message.Entry{Key: key, Value: r.Value, Found: r.Version != "", Expires: r.Expires, Tag: r.Version}, nil
}

func (c *Caller) resolve(key string, r replica.Record) (e message.Entry, _ error) {
	err := Guard(c.Node, "Merge", func() (err error) {
		e, err = message.Resolve(key, r, c.Merge)
		return err
	})
	if err != nil {
		return message.Entry{}, unmergeable(err)
	}
	return e, nil
}

// Get returns the entry of a key. A cache loads a missing key, and gives it an expiry.
func (c *Caller) Get(ctx context.Context, key string, expiry message.Expiry) (_ message.Entry, err error) {
	q := c.requestToGet(key, expiry)
	defer c.count(getCall, q.Shard, c.now(), &err)
	return c.read(ctx, &q)
}

func (c *Caller) requestToGet(key string, expiry message.Expiry) message.Request {
	q := *c.request(message.Get, key)
	q.Flags, q.Expiry = message.Loads, expiry
	if c.Load != nil {
		q.Flags |= message.CanLoad
	}
	return q
}

// Fill loads the key of a request, and returns the request that gives its owner the result.
func Fill(ctx context.Context, node *hearsay.Node, load Load, get *message.Request, token uint64) *message.Request {
	ctx, cancel := context.WithTimeout(ctx, message.CallTimeout)
	defer cancel()
	q := &message.Request{Op: message.Fill, Key: get.Key, Shard: get.Shard, Expiry: get.Expiry, Token: token}
	found := false
	err := Guard(node, "Load", func() (err error) {
		if q.Value, found, err = load(ctx, q.Key); err == nil {
			err = checkSize(q.Key, q.Value)
		}
		return err
	})
	switch {
	case err != nil:
		q.Flags, q.Value = message.Fails, fmt.Appendf(nil, "load: %.4096s", err)
	case !found:
		q.Flags, q.Value = message.Removes, nil
	}
	return q
}

// load loads a key for an owner that cannot. Other callers wait for the result, so it goes on if ctx ends.
func (c *Caller) load(ctx context.Context, get *message.Request, token string) (message.Response, error) {
	var r message.Response
	filled := make(chan error, 1)
	go func() {
		number, _ := strconv.ParseUint(token, 10, 64) // the owner ignores a wrong one
		var err error
		r, err = c.do(c.ctx, Fill(c.ctx, c.Node, c.Load, get, number))
		filled <- err
	}()
	select {
	case err := <-filled:
		return r, err
	case <-ctx.Done():
		return message.Response{}, ctx.Err()
	}
}
