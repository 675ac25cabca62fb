package call

import (
	"context"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// ChangeKind is what a watch of many keys says about one. Package shard documents the kinds.
type ChangeKind uint8

// The kinds. The zero value comes with an error that concerns no single key.
const (
	Written ChangeKind = iota + 1
	Removed
	Moved
	Current
)

// reader is one watcher of a mirror. It takes all keys that have changed as a batch, and yields the state that each has when its turn
// comes. A key that changes all the time therefore cannot keep slipping behind a slow reader.
type reader struct {
	*mirror
	yield  func(ChangeKind, message.Entry, error) bool
	number uint64
	flags  message.Flags // of its listings; Bare if the watcher needs no values

	// The mirror's mu guards these fields.
	taken   uint64 // the last change before it took its last batch
	done    uint64 // the same for the last batch that it has finished
	isBusy  bool   // it is not waiting for changes
	failure error  // why this reader alone has been ended

	// Only the reader's own goroutine uses these.
	before    uint64             // what taken was before the present batch
	ahead     map[*listed]uint64 // the changes after taken that it has yielded with the present batch
	owed      []*listed          // the keys whose values it has not been able to get
	deferred  map[*listed]uint64 // those of them whose shards are not followed, with the numbers of their last changes
	reviewed  uint64             // what the mirror's regained was when it last looked at those
	told      uint64             // the last outage that it has yielded
	isCurrent bool               // it has yielded Current
	isOver    bool               // the watcher wants no more
}

// WatchAll calls yield with the entries of a scope, then with Current, and then with their changes. It returns when yield returns false,
// when ctx ends, or after an error that ends the watch.
func (c *Caller) WatchAll(ctx context.Context, scope Scope, yield func(ChangeKind, message.Entry, error) bool) {
	c.watchWith(ctx, scope, 0, yield)
}

// WatchBare is [Caller.WatchAll] for a watcher that needs no values. Its entries may have them all the same.
func (c *Caller) WatchBare(ctx context.Context, scope Scope, yield func(ChangeKind, message.Entry, error) bool) {
	c.watchWith(ctx, scope, message.Bare, yield)
}

func (c *Caller) watchWith(ctx context.Context, scope Scope, flags message.Flags, yield func(ChangeKind, message.Entry, error) bool) {
	var err error
	hasNoKeys := len(scope.Prefix) > message.KeyMax || (scope.IsOwn && c.Holder == nil)
	switch {
	case ctx.Err() != nil:
	case c.ctx.Err() != nil:
		err = ErrClosed
	case !hasNoKeys:
		err = c.watchMirror(ctx, scope, flags, yield)
	case yield(Current, message.Entry{}, nil):
		select {
		case <-ctx.Done():
		case <-c.ctx.Done():
			err = ErrClosed
		}
	}
	if err != nil && ctx.Err() == nil {
		yield(0, message.Entry{}, err)
	}
}

// watchMirror runs a reader, and returns the error that ends it, if any.
func (c *Caller) watchMirror(ctx context.Context, scope Scope, flags message.Flags, yield func(ChangeKind, message.Entry, error) bool) error {
	c.mirrors.mu.Lock()
	m := c.mirrors.open(c, scope)
	m.wanted++
	r := &reader{mirror: m, yield: yield, number: m.wanted, flags: flags, deferred: map[*listed]uint64{}}
	m.readers[r] = struct{}{}
	m.mu.Unlock()
	pace.Wake(m.due)
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		r.leave()
	}()
	return r.run(ctx)
}

// leave removes the reader from its mirror, which ends with the last one. It needs mu.
func (r *reader) leave() {
	delete(r.readers, r)
	if len(r.readers) == 0 {
		r.end(nil)
	}
}

// whyEnded returns the error that ends the reader, or nil. It needs mu.
func (r *reader) whyEnded() error {
	switch {
	case r.caller.ctx.Err() != nil:
		return ErrClosed
	case r.failure != nil:
		return r.failure
	}
	return r.mirror.failure
}

func (r *reader) run(ctx context.Context) error {
	var pause pace.Backoff
	for !r.isOver {
		r.await(ctx, &pause)
		r.mu.Lock()
		err, outage := r.whyEnded(), r.newOutage()
		isFresh := r.current >= r.number
		batch := r.take()
		r.mu.Unlock()
		if err != nil || ctx.Err() != nil {
			return err
		}
		if !r.isCurrent {
			sortByKey(batch)
		}
		r.deliver(ctx, batch)
		isComplete := r.finish() && isFresh && !r.owes()
		if isComplete && !r.isCurrent {
			r.isCurrent = true
			r.emit(ctx, Current, message.Entry{}, nil)
		}
		if outage != nil {
			r.emit(ctx, 0, message.Entry{}, outage)
		}
	}
	return nil
}

// await waits until the reader may have something to do.
func (r *reader) await(ctx context.Context, pause *pace.Backoff) {
	for ctx.Err() == nil {
		r.mu.Lock()
		isFresh, hasOutage := r.current >= r.number, r.outage != nil
		mayRead := isFresh || hasOutage // during an outage, the keys that are available do not wait for the others
		hasChanges := mayRead && r.list.last > r.taken
		isCurrentDue := isFresh && !r.isCurrent && !r.owes()
		isReviewDue := len(r.deferred) > 0 && r.reviewed != r.regained
		isOutageDue := hasOutage && r.told != r.outages
		isDue := hasChanges || isCurrentDue || isReviewDue || isOutageDue || r.whyEnded() != nil
		r.isBusy = isDue
		var changed, refreshed <-chan struct{}
		if mayRead {
			changed = r.changed.Next()
		}
		if !isFresh {
			refreshed = r.refreshed.Next()
		}
		r.mu.Unlock()
		switch {
		case isDue:
			return
		case len(r.owed) > 0:
			pause.Wait(ctx, changed)
			return
		}
		*pause = 0
		select {
		case <-changed:
		case <-refreshed:
		case <-ctx.Done():
		case <-r.caller.ctx.Done():
		}
	}
}

// newOutage returns the error of the present outage, unless it has done so before. It needs mu.
func (r *reader) newOutage() error {
	if r.told == r.outages {
		return nil
	}
	r.told = r.outages
	return r.outage
}

// take returns the next batch. It needs mu.
func (r *reader) take() []*listed {
	batch := r.list.since(r.taken)
	if len(r.ahead) > 0 {
		batch = slices.DeleteFunc(batch, func(k *listed) bool { return r.ahead[k] == k.changed })
	}
	if owed := r.takeOwed(); len(owed) > 0 {
		batch = append(owed, batch...)
	}
	r.before, r.taken = r.taken, r.list.last
	r.ahead, r.owed, r.isBusy = nil, nil, true
	return batch
}

// owes reports whether the reader has left out keys for lack of their values.
func (r *reader) owes() bool { return len(r.owed)+len(r.deferred) > 0 }

// takeOwed returns the owed keys that a listing may have now. It leaves out those that have changed, which come with the other changes.
// The keys of a shard that is not followed are set aside until it is, so that they cost nothing during an outage. It needs mu.
func (r *reader) takeOwed() (keys []*listed) {
	if r.reviewed != r.regained {
		r.reviewed = r.regained
		for k, changed := range r.deferred {
			if !r.sources[k.shard].isFollowed {
				continue
			}
			delete(r.deferred, k)
			if k.changed == changed {
				keys = append(keys, k)
			}
		}
	}
	for _, k := range r.owed {
		switch {
		case k.changed > r.taken:
		case r.sources[k.shard].isFollowed:
			keys = append(keys, k)
		default:
			r.deferred[k] = k.changed
		}
	}
	return keys
}

// finish ends a batch, and reports whether the reader goes on.
func (r *reader) finish() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done = r.taken
	r.finished++
	if r.finished >= len(r.readers) { // a trim looks at each reader
		r.trim()
	}
	return r.whyEnded() == nil
}

func sortByKey(batch []*listed) {
	slices.SortFunc(batch, func(a, b *listed) int { return strings.Compare(a.key, b.key) })
}

// deliver yields the keys of a batch. If the list lacks some of their values, it gets those from a listing.
func (r *reader) deliver(ctx context.Context, batch []*listed) {
	for len(batch) > 0 && r.offer(ctx, batch[0], nil) {
		batch = batch[1:]
	}
	if len(batch) == 0 {
		return
	}
	sortByKey(batch)
	offerNext := func(read *value) {
		if !r.offer(ctx, batch[0], read) {
			r.owed = append(r.owed, batch[0])
		}
		batch = batch[1:]
	}
	l := &listing{Caller: r.caller, prefix: r.Prefix, flags: message.Apart | r.flags}
	// If the listing fails, the keys are tried again. An outage is reported by the mirror.
	_ = l.run(ctx, r.followedShards(batch), batch[0].key, func(key string, record replica.Record) bool {
		for len(batch) > 0 && batch[0].key < key {
			offerNext(nil)
		}
		if len(batch) > 0 && batch[0].key == key {
			offerNext(r.caller.valueOf(batch[0].key, record))
		}
		return len(batch) > 0 && !r.isOver
	})
	for len(batch) > 0 {
		offerNext(nil)
	}
}

// followedShards returns the shards of those of some keys that lack their values, without those that may be unavailable.
func (r *reader) followedShards(keys []*listed) (shards []int) {
	isNeeded := make([]bool, len(r.sources))
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range keys {
		if k.kind == Written && k.value == nil {
			isNeeded[k.shard] = true
		}
	}
	for shard, src := range r.sources {
		if isNeeded[shard] && src.isFollowed {
			shards = append(shards, shard)
		}
	}
	return shards
}

// offer yields the present state of a key, and reports false if it lacks the value for that. read is a value from a listing, or nil. It
// counts only if it has the version that the list has, since a reader would otherwise get an older entry after a newer one.
func (r *reader) offer(ctx context.Context, k *listed, read *value) (isSettled bool) {
	r.mu.Lock()
	kind, v, tag, added, changed := k.kind, k.value, k.tag, k.added, k.changed
	hasEnded := r.failure != nil || r.mirror.failure != nil
	r.mu.Unlock()
	if v == nil && read != nil && read.tag() == tag {
		v = read
	}
	isUnknown := added > r.before
	switch {
	case hasEnded, r.isOver:
		return true
	case kind == Written && v == nil:
		return false
	case kind == Written:
		r.emit(ctx, Written, v.Entry, v.err)
	case !isUnknown:
		r.emit(ctx, kind, message.Entry{Key: k.key}, nil)
	}
	if changed > r.taken {
		if r.ahead == nil {
			r.ahead = map[*listed]uint64{}
		}
		r.ahead[k] = changed
	}
	return true
}

func (r *reader) emit(ctx context.Context, kind ChangeKind, e message.Entry, err error) {
	r.isOver = r.isOver || ctx.Err() != nil || !r.yield(kind, e, err)
}
