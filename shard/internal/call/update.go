package call

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// An update first tries its luck: it reads the key, best from this member's own copy, runs its function, and swaps. If that conflicts, or
// other callers of this member are updating the key, it lines up. One goroutine for the key asks the owner for the key's lock, so that no other
// writer comes between. It passes the value from one waiting caller to the next, and writes the last result with one swap. So a function runs
// about twice at most, and the round trips are shared, however many callers there are.
//
// The value that is read under the lock may not last, and neither may the results of the callers before. No caller returns until the swap has confirmed them.

// Change is the function of an update. It runs in the goroutine of its caller.
type Change func(message.Entry) (message.Edit, error)

const (
	// lockBudget is how long the functions under one lock may take together, if others wait. The rest of its time is for the round trip.
	lockBudget = message.LockLimit / 2
	// lockCallers bounds the callers under one lock, so that the first is not kept waiting long by the others.
	lockCallers = 1024
)

// updates are this member's updates of one key. The shard's mu guards them.
type updates struct {
	isTrying  bool // one caller is trying its luck
	isRunning bool // a goroutine locks the key for those in line
	line      []*updater
	grown     chan struct{} // signals that the line has grown
	// cancelLoad ends the last load of the key for those in line; it may be nil.
	cancelLoad context.CancelFunc
}

// updater is one place in a line. Its channels have room for the one value that each gets under a lock.
type updater struct {
	entry   chan message.Entry
	edit    chan message.Edit // of Action Leave if the function has failed; closed if the caller is gone
	outcome chan outcome
	isSlow  bool // its function has outlasted a lock before
}

func (u *updater) isQuick() bool { return !u.isSlow }

// outcome says what has become of the edits under one lock. With a conflict, its callers line up again.
type outcome struct {
	err       error
	uncertain bool // the edits may have taken effect, even if there is a conflict
	wasSlow   bool // the others have gone on without this caller
}

// Update applies a function to a key. An error of the function is returned as it is, once the entry that it has got is confirmed.
// A cache first loads a missing key, and gives it an expiry.
func (c *Caller) Update(ctx context.Context, key string, expiry message.Expiry, f Change) (err error) {
	if err := checkSize(key, nil); err != nil {
		return err
	}
	checked := func(e message.Entry) (message.Edit, error) {
		edit, err := f(e)
		if err == nil {
			err = checkSize(key, edit.Value)
		}
		if err != nil {
			return message.Edit{}, err
		}
		return edit, nil
	}
	q := new(c.requestToGetForWrite(key, expiry))
	defer c.count(updateCall, q.Shard, c.now(), &err)
	defer c.near.drop(key) // its swap may still be in flight if ctx ends
	o, uncertain, isSlow := c.tryLuck(ctx, q, checked), false, false
	for began := time.Now(); ; o = c.lineUp(ctx, q, checked, isSlow) {
		uncertain, isSlow = uncertain || o.uncertain, isSlow || o.wasSlow
		if o.err != errConflict { //nolint:errorlint // the function's own error may wrap that of another map
			return Uncertain(o.err, uncertain)
		}
		if time.Since(began) > message.CallTimeout {
			return Uncertain(fmt.Errorf("%w: other writers have come between for %v", ErrUnavailable, message.CallTimeout), uncertain)
		}
	}
}

// withUpdates runs a function on the updates of a key, under the lock. They exist only while there are any.
func (s *shard) withUpdates(key string, f func(*updates)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.updates[key]
	if u == nil {
		if s.updates == nil {
			s.updates = map[string]*updates{}
		}
		u = new(updates)
		s.updates[key] = u
	}
	if f(u); !u.isTrying && !u.isRunning {
		delete(s.updates, key)
	}
}

// tryLuck makes an update without a lock, unless this member has others for the key. get is a read of the key.
func (c *Caller) tryLuck(ctx context.Context, get *message.Request, f Change) outcome {
	s, isFirst := &c.shards[get.Shard], false
	s.withUpdates(get.Key, func(u *updates) {
		isFirst = !u.isTrying && !u.isRunning
		u.isTrying = u.isTrying || isFirst
	})
	if !isFirst {
		return outcome{err: errConflict}
	}
	defer s.withUpdates(get.Key, func(u *updates) { u.isTrying = false })

	entry, isPeeked := c.peek(get)
	if !isPeeked {
		var err error
		if entry, err = c.read(ctx, get); err != nil {
			return outcome{err: err}
		}
	}
	if message.IsUnstored(entry.Tag) { // a write has overtaken its load
		return outcome{err: cmp.Or(checkLoaded(entry), errConflict)}
	}
	if err := ctx.Err(); err != nil {
		return outcome{err: err}
	}
	edit, errOwn := f(entry)
	if edit.Action == message.Leave && !isPeeked {
		return outcome{err: errOwn}
	}
	swap := swapOf(get, entry.Tag, edit)
	if isPeeked && !entry.Found { // only the owner knows whether it would load the key
		swap.Flags |= c.loadFlags()
		swap.Expiry = cmp.Or(swap.Expiry, get.Expiry)
	}
	o := c.commit(ctx, swap)
	if o.err == nil {
		o.err = errOwn
	}
	return o
}

// peek returns a key's entry in this member's own copy, if that has the key without concurrent values, or lacks it and this member cannot load it.
func (c *Caller) peek(get *message.Request) (_ message.Entry, has bool) {
	if c.Holder == nil {
		return message.Entry{}, false
	}
	record, has := c.Holder.Peek(get.Shard, get.Key)
	record = record.Unexpired(message.Now())
	if _, others := record.Cut(); !has || others != "" {
		return message.Entry{}, false
	}
	entry, _ := message.Resolve(get.Key, record, nil) // only Merge fails
	return entry, entry.Found || c.Load == nil
}

// swapOf returns the request that makes an edit if the key of another request still has the versions of a tag. Without an edit, it only
// confirms them.
func swapOf(of *message.Request, tag string, edit message.Edit) *message.Request {
	q := &message.Request{Op: message.Swap, Key: of.Key, Shard: of.Shard, Version: tag, Value: edit.Value, Expiry: edit.Expiry}
	switch edit.Action {
	case message.Remove:
		q.Flags = message.Removes
	case message.Leave:
		q.Op = message.Check
	case message.Set:
	}
	return q
}

// commit sends such a request, which also releases the lock that its Token names.
func (c *Caller) commit(ctx context.Context, q *message.Request) outcome {
	_, uncertain, err := c.try(ctx, q)
	return outcome{err: err, uncertain: uncertain && err != nil}
}

// lineUp makes one attempt at an update under the lock.
func (c *Caller) lineUp(ctx context.Context, get *message.Request, f Change, isSlow bool) outcome {
	s := &c.shards[get.Shard]
	me := &updater{make(chan message.Entry, 1), make(chan message.Edit, 1), make(chan outcome, 1), isSlow}
	defer close(me.edit)
	s.withUpdates(get.Key, func(u *updates) {
		u.line = append(u.line, me)
		if !u.isRunning {
			u.isRunning, u.grown = true, make(chan struct{}, 1)
			go c.serveLine(s, new(*get), u)
		}
		pace.Wake(u.grown)
	})
	var edit message.Edit
	var errOwn error
	for {
		select {
		case entry := <-me.entry:
			edit, errOwn = f(entry)
			edit.Value = slices.Clone(edit.Value) // the lock may outlast this call
			me.edit <- edit
		case o := <-me.outcome:
			if edit.Action == message.Leave { // the failure is not that of this caller's write
				o.uncertain = false
				if errors.Is(o.err, ErrUncertain) || errors.Is(o.err, ErrFull) {
					o.err = errConflict
				}
			}
			if o.err == nil {
				o.err = errOwn
			}
			return o
		case <-ctx.Done():
			s.withUpdates(get.Key, func(u *updates) {
				u.line = slices.DeleteFunc(u.line, func(other *updater) bool { return other == me })
				u.reviewLoad()
			})
			return outcome{err: ctx.Err(), uncertain: edit.Action != message.Leave}
		}
	}
}

// whileLinedUp returns the context for a load of a key, which ends when nobody is left in the key's line.
func (s *shard) whileLinedUp(ctx context.Context, key string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	s.withUpdates(key, func(u *updates) {
		u.cancelLoad = cancel
		u.reviewLoad()
	})
	return ctx, cancel
}

func (u *updates) reviewLoad() {
	if len(u.line) == 0 && u.cancelLoad != nil {
		u.cancelLoad()
	}
}

// serveLine serves the line of a key until that is empty.
func (c *Caller) serveLine(s *shard, get *message.Request, u *updates) {
	for {
		isRunning := false
		s.withUpdates(get.Key, func(u *updates) {
			u.isRunning = len(u.line) > 0
			isRunning = u.isRunning
		})
		if !isRunning {
			return
		}
		c.updateUnderLock(s, get, u)
	}
}

// updateUnderLock locks the key, runs the functions of the callers in line, and tells them the outcome.
func (c *Caller) updateUnderLock(s *shard, get *message.Request, u *updates) {
	lock := &message.Request{Op: message.Lock, Flags: c.loadFlags(), Key: get.Key, Shard: get.Shard, Expiry: get.Expiry, Token: roster.RandomID()}
	entry, err := c.read(c.ctx, lock)
	if errors.Is(err, context.Canceled) && c.ctx.Err() == nil { // the line was empty, and those who have come since need another lock
		return
	}
	s.mu.Lock()
	n := min(len(u.line), lockCallers)
	callers := u.line[:n:n]
	u.line = u.line[n:]
	s.mu.Unlock()

	o := outcome{err: err}
	if err == nil {
		var last message.Edit
		last, n = c.runUnderLock(s, u, callers, entry)
		s.mu.Lock()
		u.line, callers = slices.Concat(callers[n:], u.line), callers[:n]
		s.mu.Unlock()
		swap := swapOf(get, entry.Tag, last)
		swap.Token = lock.Token
		o = c.commit(c.ctx, swap)
	}
	for _, caller := range callers {
		select {
		case caller.outcome <- o:
		default: // it was too slow, and has been told so
		}
	}
}

// runUnderLock passes an entry from one caller to the next. It returns the last edit, and how many callers have had their chance.
func (c *Caller) runUnderLock(s *shard, u *updates, callers []*updater, entry message.Entry) (last message.Edit, n int) {
	budget := time.NewTimer(lockBudget)
	defer budget.Stop()
	began := time.Now()
	for i, caller := range callers {
		if time.Since(began) >= lockBudget { // the first has been slow
			return last, i
		}
		caller.entry <- entry
		edit, isInTime := c.awaitEdit(s, u, caller, budget.C, i == 0 && !slices.ContainsFunc(callers[1:], (*updater).isQuick))
		if !isInTime {
			caller.outcome <- outcome{err: errConflict, wasSlow: true}
			callers[i] = &updater{} // takes no outcome
			return last, i + 1
		}
		switch edit.Action {
		case message.Set:
			if !canReplace(edit, last) { // it stays first in line, and its function runs again under the next lock
				return last, i
			}
			expiry := cmp.Or(edit.Expiry, message.After(c.TTL), message.At(entry.Expires))
			last, entry = edit, message.Entry{Key: entry.Key, Value: string(edit.Value), Found: true, Expires: expiry.From(message.Now())}
		case message.Remove:
			last, entry = edit, message.Entry{Key: entry.Key}
			if c.Roster.View().IsCache { // the next caller may need the key loaded
				return last, i + 1
			}
		case message.Leave:
		}
	}
	return last, len(callers)
}

// canReplace reports whether one swap with an edit that sets a key has the same effect as an earlier edit and then that one. If the
// edit names no expiry, the owner may keep the one that it finds, so it must first get an earlier edit that changes the expiry.
func canReplace(set, earlier message.Edit) bool {
	changesExpiry := earlier.Action == message.Remove || earlier.Expiry != 0
	return set.Expiry != 0 || !changesExpiry
}

// awaitEdit waits for a caller's function until the budget is spent. One that keeps no quick caller waiting may take longer, or else
// slow callers would cut each other off for ever.
func (c *Caller) awaitEdit(s *shard, u *updates, caller *updater, budget <-chan time.Time, mayLinger bool) (_ message.Edit, isInTime bool) {
	var grown <-chan struct{}
	for {
		select {
		case edit := <-caller.edit:
			return edit, true
		case <-c.ctx.Done():
			return message.Edit{}, false
		case <-budget:
			grown = u.grown
		case <-grown:
		}
		s.mu.Lock()
		mayLinger = mayLinger && !slices.ContainsFunc(u.line, (*updater).isQuick)
		s.mu.Unlock()
		if !mayLinger {
			return message.Edit{}, false
		}
	}
}
