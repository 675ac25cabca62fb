package call

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// abandonedLoadsMax is how many loads a member keeps although all their callers have gone. Without any, a source that is slower than
// its callers would never fill the cache. Without a limit, such a source would get ever more queries at once. The oldest are kept,
// since they are the nearest to their results.
const abandonedLoadsMax = 64

// loadsPerWriteMax is how often a write loads its key before it fails. Only a key that is deleted or evicted at once needs a second load.
const loadsPerWriteMax = 8

var errLoadCanceled = errors.New("nobody waits for the load")

// loader has the loads that run at this member, whether for its own shards or for other owners.
type loader struct {
	begun, bypasses atomic.Uint64

	mu        sync.Mutex // it may be taken under any lock
	abandoned []*Fetch
}

// Fetch is one run of the program's Load. Its methods may be called under any lock.
type Fetch struct {
	loader *loader
	number uint64          // rises with the time of the start
	ctx    context.Context // ends when Load has returned, or should
	cancel context.CancelCauseFunc
}

// Loads returns how many loads this member has run, and how many of them have bypassed the cache.
func (c *Caller) Loads() (all, bypasses uint64) {
	bypasses = c.loader.bypasses.Load()
	return c.loader.begun.Load(), bypasses
}

// Fetch begins to load the key of a Get, and later calls done with the request that gives its owner the result. The value of that request
// may have any size. token is that of the owner's load, or 0 for a load that bypasses the cache.
func (c *Caller) Fetch(get *message.Request, token uint64, done func(fill *message.Request)) *Fetch {
	f := &Fetch{loader: &c.loader, number: c.loader.begun.Add(1)}
	limited, stop := context.WithTimeout(c.ctx, message.CallTimeout)
	f.ctx, f.cancel = context.WithCancelCause(limited)
	isBypass := token == 0
	if isBypass {
		c.loader.bypasses.Add(1)
	}
	fill := &message.Request{Op: message.Fill, Key: get.Key, Shard: get.Shard, Expiry: get.Expiry, Token: token}
	go func() {
		found, err := false, errors.New("it has ended its goroutine")
		defer func() {
			switch {
			case err != nil:
				fill.Flags, fill.Value = message.Fails, fmt.Appendf(nil, "load: %.4096s", err)
				if errors.Is(context.Cause(f.ctx), errLoadCanceled) {
					fill.Flags |= message.Canceled
				}
			case !found:
				fill.Flags, fill.Value = message.Removes, nil
			case len(fill.Value) > message.ValueMax && !isBypass:
				c.loader.bypasses.Add(1)
			}
			done(fill)
			stop()
			f.Resume()
		}()
		err = Guard(c.Node, "Load", func() (err error) {
			fill.Value, found, err = c.Load(f.ctx, fill.Key)
			return err
		})
	}()
	return f
}

// Abandon says that all callers of the load have gone. The newest of all such loads is canceled if there are too many.
func (f *Fetch) Abandon() {
	l := f.loader
	l.mu.Lock()
	defer l.mu.Unlock()
	i, isListed := slices.BinarySearchFunc(l.abandoned, f, func(a, b *Fetch) int { return cmp.Compare(a.number, b.number) })
	if isListed || f.ctx.Err() != nil {
		return
	}
	l.abandoned = slices.Insert(l.abandoned, i, f)
	l.abandoned = slices.DeleteFunc(l.abandoned, func(other *Fetch) bool { return other.ctx.Err() != nil })
	if len(l.abandoned) > abandonedLoadsMax {
		l.abandoned[abandonedLoadsMax].Cancel()
		l.abandoned = l.abandoned[:abandonedLoadsMax]
	}
}

// Resume says that the load has a caller again.
func (f *Fetch) Resume() {
	l := f.loader
	l.mu.Lock()
	defer l.mu.Unlock()
	l.abandoned = slices.DeleteFunc(l.abandoned, func(other *Fetch) bool { return other == f })
}

// Cancel ends the context of a load whose result is of no use.
func (f *Fetch) Cancel() { f.cancel(errLoadCanceled) }

// loadFlags returns the flags of a call that must not find its key missing if a cache can load it.
func (c *Caller) loadFlags() message.Flags {
	if c.Load != nil {
		return message.Loads | message.CanLoad
	}
	return message.Loads
}

// giveUp tells the owner of a cache's key that the caller of a Get has gone, since a load may be running for it.
func (c *Caller) giveUp(view *roster.View, get *message.Request) {
	run := view.Owner(get.Shard)
	if get.Flags&message.Loads == 0 || !view.IsCache || !takesSpans(view, run) {
		return
	}
	q := &message.Request{Op: message.Get, Flags: message.GivesUp, Key: get.Key, Shard: get.Shard, Session: get.Session}
	if owner := view.Peers[run]; owner != nil {
		owner.Call(q, false, func(message.Response) {})
	} else if c.Holder != nil {
		c.Holder.Serve(q, func(message.Response) {})
	}
}

// loadForOwner loads a key for an owner that has left that to this caller. Other callers may wait for the result, so it goes on if ctx ends.
func (c *Caller) loadForOwner(ctx context.Context, get *message.Request, token string) (message.Response, error) {
	number, _ := strconv.ParseUint(token, 10, 64) // the owner ignores a wrong one
	results := make(chan message.Response, 2)
	c.writing.Add(1)
	f := c.Fetch(get, number, func(fill *message.Request) {
		own := message.Unstored(fill)
		impatient := time.AfterFunc(ownerPatience, func() { results <- own })
		go func() {
			defer c.endWrite()
			defer impatient.Stop()
			if r, isSent := c.sendFill(fill); isSent && r.Status == message.OK {
				results <- r
			} else {
				results <- own
			}
		}()
	})
	stop := context.AfterFunc(c.lending, f.Cancel)
	context.AfterFunc(f.ctx, func() { stop() })
	select {
	case r := <-results:
		if r.Status != message.OK && c.lending.Err() != nil {
			return message.Response{}, ErrClosed
		}
		return r, errorOf(&r)
	case <-ctx.Done():
		f.Abandon()
		return message.Response{}, ctx.Err()
	}
}

// sendFill gives an owner the result of a load, and returns its response.
func (c *Caller) sendFill(fill *message.Request) (_ message.Response, isSent bool) {
	view := c.Roster.View()
	isOld := !takesSpans(view, view.Owner(fill.Shard))
	if isOld && fill.Flags&message.Canceled != 0 { // it would fail the other callers, of which one soon gets the load anyway
		return message.Response{}, false
	}
	if err := checkSize(fill.Key, fill.Value); err != nil {
		fill.Flags, fill.Value = message.Fails, fmt.Appendf(nil, "load: %s", err)
		if !isOld {
			fill.Flags |= message.Oversized
		}
	}
	r, err := c.do(c.ctx, fill)
	return r, err == nil
}

// loadForWrite has the key of a write loaded, whose owner has answered MustLoad. If the source lacks the key, the write then goes
// ahead without it. attempt counts the loads for the write from 1.
func (c *Caller) loadForWrite(ctx context.Context, q *message.Request, attempt int) error {
	if attempt > loadsPerWriteMax {
		return fmt.Errorf("%w: it was deleted or evicted after each of %d loads", ErrUnavailable, loadsPerWriteMax)
	}
	if q.Op == message.Lock {
		var cancel context.CancelFunc
		ctx, cancel = c.shards[q.Shard].whileLinedUp(ctx, q.Key)
		defer cancel()
	}
	e, err := c.read(ctx, new(c.requestToGetForWrite(q.Key, q.Expiry)))
	if err != nil {
		return err
	}
	if !e.Found {
		q.Flags &^= message.Loads | message.CanLoad
	}
	return checkLoaded(e)
}

// requestToGetForWrite returns the read from which a write starts.
func (c *Caller) requestToGetForWrite(key string, expiry message.Expiry) message.Request {
	q := c.requestToGet(key, expiry)
	if view := c.Roster.View(); view.IsCache && takesSpans(view, view.Owner(q.Shard)) {
		q.Flags |= message.ForWrite
	}
	return q
}

// checkLoaded fails for an entry from which no write can start, because the cache cannot store it.
func checkLoaded(e message.Entry) error {
	if message.IsUnstored(e.Tag) && len(e.Value) > message.ValueMax {
		return fmt.Errorf("%w: Load has returned %d bytes, want at most %d", ErrTooLarge, len(e.Value), message.ValueMax)
	}
	return nil
}
