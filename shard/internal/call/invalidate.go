package call

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
)

// While most members of a cache are down, a deletion can only end with [ErrUncertain]. A refused connection is no proof of a crash, since
// a firewall refuses too, and a sole survivor needs a minute to get that proof. For half of it, the keys do not even have a working owner.
//
// Such a deletion returns at once, and is deferred: the member makes it as soon as the owner works. Until then it holds its other
// calls for the key back, and its reads bypass the cache, so the old value never returns here.

const (
	// deferAfter is how long a deletion waits before it looks whether most members are down, and between further looks. It lets those
	// finish whose owners work.
	deferAfter = 50 * time.Millisecond
	// The deferred deletions may take one part in deferredShare of the map's memory limit, but at least deferredMin. Further ones wait.
	deferredShare, deferredMin = 32, 1 << 20
	// deferredKeyBytes is what a deferred deletion takes beside its key.
	deferredKeyBytes = 48
)

var errMostlyDown = errors.New("most members are down")

// target is the keys that a deletion removes.
type target struct {
	key      string
	isPrefix bool
}

// deletions is a set of targets. The zero value is empty.
type deletions struct {
	keys, prefixes map[string]struct{}
	lengths        []int // the distinct ones of the prefixes
	bytes          int64
}

// add returns by how many bytes the set has grown.
func (d *deletions) add(t target) (growth int64) {
	if d.keys == nil {
		d.keys, d.prefixes = map[string]struct{}{}, map[string]struct{}{}
	}
	set := d.keys
	if t.isPrefix {
		set = d.prefixes
	}
	if _, isKnown := set[t.key]; isKnown {
		return 0
	}
	set[strings.Clone(t.key)] = struct{}{}
	if t.isPrefix && !slices.Contains(d.lengths, len(t.key)) {
		d.lengths = append(d.lengths, len(t.key))
	}
	growth = int64(len(t.key) + deferredKeyBytes)
	d.bytes += growth
	return growth
}

func (d *deletions) covers(key string) bool {
	_, has := d.keys[key]
	return has || slices.ContainsFunc(d.lengths, func(length int) bool {
		_, has := d.prefixes[key[:min(length, len(key))]]
		return has
	})
}

// deferredDeletions are those of a member. The zero value has none.
type deferredDeletions struct {
	bytes atomic.Int64 // of both sets; a goroutine makes the deletions while this is not 0

	mu            sync.Mutex
	running, next deletions
}

// holdsBack reports whether a call must wait for a deferred deletion of its key.
func (d *deferredDeletions) holdsBack(q *message.Request) bool {
	if d.bytes.Load() == 0 {
		return false
	}
	usesKey := slices.Contains([]message.Op{message.Get, message.Put, message.Swap, message.Lock, message.Check, message.Run}, q.Op)
	d.mu.Lock()
	defer d.mu.Unlock()
	return usesKey && (d.running.covers(q.Key) || d.next.covers(q.Key))
}

// invalidate runs a deletion. In a cache, it defers that instead if it has to wait while most members are down.
func (c *Caller) invalidate(ctx context.Context, t target, remove func(context.Context) error) error {
	if !c.Roster.View().IsCache {
		return remove(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(deferAfter, func() { c.cancelWhenMostlyDown(ctx, cancel) }).Stop()
	err := remove(ctx)
	if err == nil || !errors.Is(context.Cause(ctx), errMostlyDown) {
		return err
	}
	c.deferDeletion(t)
	return errUnconfirmed
}

// cancelWhenMostlyDown ends the context of a deletion as soon as that should be deferred.
func (c *Caller) cancelWhenMostlyDown(ctx context.Context, cancel context.CancelCauseFunc) {
	for pause := pace.Backoff(deferAfter); ctx.Err() == nil; pause.Wait(ctx, nil) {
		hasRoom := c.deferred.bytes.Load() < max(c.Room()/deferredShare, deferredMin)
		if hasRoom && c.isMostlyDown() {
			cancel(errMostlyDown)
		}
	}
}

// isMostlyDown reports whether more than half of the holders are silent or refuse connections. That shows long before they are suspected.
// If it is only half, the failure detector decides within seconds, and a deletion may then succeed.
func (c *Caller) isMostlyDown() bool {
	view, missing, since := c.Roster.View(), c.Node.Freshness().Missing, c.now()-ownerPatience
	up, down := 0, 0
	for _, status := range view.Absent {
		if status.Phase.Serves() {
			down++
		}
	}
	for run, status := range view.Statuses {
		peer := view.Peers[run]
		switch {
		case !status.Phase.Serves():
		case peer != nil && (peer.SeemsDown(since) || slices.Contains(missing, status.ID)):
			down++
		default:
			up++
		}
	}
	return down > up
}

// isOutnumbered reports whether at least half of the holders of a cache are silent. The view counts only those that are suspected, and a
// node that is cut off suspects only a few. It misses only a sample of the others, and only for a while, but it has no contact with any.
// If some nodes are cut off together, each can tell from its sample that it is on the smaller side.
func (c *Caller) isOutnumbered() bool {
	view := c.Roster.View()
	if !view.IsCache || view.IsOutnumbered {
		return view.IsOutnumbered
	}
	known := c.Node.Freshness()
	if len(known.Missing) == 0 {
		return false
	}
	isCutOff := known.MetaCause == hearsay.StaleNoContact // in Cause, StaleMinority would hide it
	silent, reachable := 0, 0
	for _, status := range view.Absent {
		if status.Phase.Serves() && slices.Contains(known.Missing, status.ID) {
			silent++
		}
	}
	for run, status := range view.Statuses {
		switch {
		case !status.Phase.Serves():
		case run != view.Self.Run && isCutOff, slices.Contains(known.Missing, status.ID):
			silent++
		default:
			reachable++
		}
	}
	return silent > 0 && (silent >= reachable || known.Cause == hearsay.StaleMinority)
}

func (c *Caller) deferDeletion(t target) {
	d := &c.deferred
	d.mu.Lock()
	if d.bytes.Load() == 0 {
		go c.makeDeferredDeletions()
	}
	d.bytes.Add(d.next.add(t))
	d.mu.Unlock()
	if t.isPrefix { // a read may have made a copy since the attempt has ended
		c.near.dropAll(t.key)
	} else {
		c.near.drop(t.key)
	}
}

// makeDeferredDeletions runs until none is left. When the map begins to close, it gives them up.
func (c *Caller) makeDeferredDeletions() {
	d := &c.deferred
	for {
		d.mu.Lock()
		left := d.bytes.Add(-d.running.bytes)
		d.running, d.next = d.next, deletions{}
		all := d.running
		d.mu.Unlock()
		if left == 0 {
			return
		}
		var pause pace.Backoff
		for errors.Is(c.deleteEach(c.lending, all), ErrUnavailable) {
			pause.Wait(c.lending, nil)
		}
		if c.lending.Err() != nil {
			return
		}
	}
}

// deleteEach makes one attempt at some deletions.
func (c *Caller) deleteEach(ctx context.Context, all deletions) error {
	w := c.NewWriter(ctx)
	for key := range all.keys {
		if w.add(c.request(message.Delete, key), nil) != nil {
			break
		}
	}
	_, err := w.Close(nil)
	for prefix := range all.prefixes {
		if errors.Is(err, ErrUnavailable) {
			break
		}
		_, err = c.deleteAll(ctx, prefix)
	}
	return err
}
