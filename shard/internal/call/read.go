package call

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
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
	return c.readWith(ctx, q, waitForOwner)
}

// readWith is read with a choice of what to do if a cache cannot answer.
func (c *Caller) readWith(ctx context.Context, q *message.Request, fallback fallback) (message.Entry, error) {
	r, _, err := c.tryWith(ctx, q, fallback)
	switch {
	case err == nil && r.Status == message.LoadIt:
		r, err = c.loadForOwner(ctx, q, r.Version)
	case err != nil && fallback == bypassCache && c.isBeyondCache(err):
		r, err = c.bypass(ctx, q.Keep())
	}
	if err != nil {
		return message.Entry{}, err
	}
	return c.entryIn(q.Key, &r)
}

// isBeyondCache reports whether a read has failed because of the cache, so that the source may still answer it.
func (c *Caller) isBeyondCache(err error) bool {
	return errors.Is(err, errCannotAnswer) || (errors.Is(err, ErrTooLarge) && c.Roster.View().IsCache)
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

// Entry returns the entry of a key as its owner has it. A cache loads a missing key, and gives it an expiry.
func (c *Caller) Entry(ctx context.Context, key string, expiry message.Expiry) (_ message.Entry, err error) {
	q := c.requestToGet(key, expiry)
	defer c.count(getCall, q.Shard, c.now(), &err)
	return c.read(ctx, &q)
}

// Get is [Caller.Entry], except that a cache may answer with a near copy, and may be bypassed.
func (c *Caller) Get(ctx context.Context, key string, expiry message.Expiry) (_ message.Entry, err error) {
	began := c.now()
	if e := c.getNear(ctx, key, began); e != nil {
		return *e, nil
	}
	q := c.requestToGet(key, expiry)
	defer c.count(getCall, q.Shard, began, &err)
	read := c.near.beginRead(key, began)
	e, err := c.readWith(ctx, &q, c.fallbackOfReads())
	c.keepNear(read, e)
	return e, err
}

// requestToGet returns a Get that loads a missing key. Its Session names the call, so that the caller can give it up.
func (c *Caller) requestToGet(key string, expiry message.Expiry) message.Request {
	q := c.request(message.Get, key)
	q.Flags, q.Expiry, q.Session = c.loadFlags(), expiry, rand.Uint64()
	return q
}

// getNear returns the entry of a key's near copy, and counts that as a call. It returns nil if the owner must be asked.
func (c *Caller) getNear(ctx context.Context, key string, now time.Duration) *message.Entry {
	e := c.near.get(key, now)
	if e == nil || ctx.Err() != nil || c.ctx.Err() != nil {
		return nil
	}
	c.countInstant(getCall)
	return e
}

// keepNear makes a near copy of the result of a read, if that is a value which a cache has.
func (c *Caller) keepNear(read nearRead, e message.Entry) {
	if c.near != nil && e.Found && !message.IsUnstored(e.Tag) && c.Roster.View().IsCache {
		c.near.keep(read, e, c.now())
	}
}

// reportNearReads tells the owners which keys have been read from near copies, until the map is closed. A report that is lost only makes
// its keys a little more likely to be evicted.
func (c *Caller) reportNearReads() {
	sleep.Every(c.ctx, touchInterval, func() {
		ctx, cancel := context.WithTimeout(c.ctx, touchInterval)
		defer cancel()
		for keys := range slices.Chunk(c.near.review(c.now()), batchCalls) {
			calls := make([]message.Request, len(keys))
			for i, key := range keys {
				calls[i] = c.request(message.Touch, key)
			}
			c.attemptAll(ctx, message.Reads, calls, waitForOwner)
		}
	})
}
