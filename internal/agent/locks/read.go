package locks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const (
	// recheck is how often a consistent blocking query reads again. A holder that is cut off learns it from that read.
	recheck = 2 * time.Second
	// slowRecheck applies to other blocking queries while their watch is open.
	slowRecheck = 20 * time.Second
	// aheadMax bounds the wait for an index that etcd has not reached, such as an index from Consul.
	aheadMax = time.Second
	// readsMax bounds how often a read begins again because a compaction has overtaken its pages.
	readsMax = 3
	// heldBytesMax bounds the values that a blocking query keeps while it waits.
	heldBytesMax = 64 << 10
	// plainReadsMax is how many reads of a span run at once before even queries that do not block wait for a shared read.
	plainReadsMax = 16
)

// Blocking makes a read wait until its index is larger than Index. The zero value does not wait.
type Blocking struct {
	Index uint64
	// Until is closed when the wait is over.
	Until <-chan struct{}
	// Consistent makes the read fail soon after the agent has lost etcd.
	Consistent bool
}

// Query selects keys.
type Query struct {
	Key      string
	Tree     bool // all keys that begin with Key
	KeysOnly bool // only the field Key of the pairs is needed
}

// Keys returns the pairs of a query, ordered by key, and the index of the result.
func (s *Store) Keys(ctx context.Context, q Query, b Blocking) (pairs []Pair, index uint64, err error) {
	if err := validateKey(q.Key); err != nil {
		return nil, 0, err
	}
	where := spanOf(q.Key, q.Tree)
	where.namesOnly = q.KeysOnly
	n, index, err := s.block(ctx, where, b, func() (*snapshot, uint64, error) {
		n, err := s.loadShared(ctx, where, b)
		if err != nil {
			return nil, 0, err
		}
		if n.hidesExpired { // no row has the index of that change, and a waiting holder must still learn of it
			return n, n.revision, nil
		}
		index := n.rows[formatRow].modified
		for _, p := range n.pairs {
			index = max(index, p.ModifyIndex)
		}
		if q.Tree || len(n.pairs) == 0 {
			index = max(index, n.rows[deletedRow].modified)
		}
		return n, index, nil
	})
	if err != nil {
		return nil, 0, err
	}
	if !q.Tree && !q.KeysOnly {
		s.guesses.note(q.Key, "", n.rows)
	}
	// etcd may still have keys below a prefix that is no longer configured.
	return slices.DeleteFunc(n.tree(q.Key), func(p Pair) bool { return !s.cfg.Prefixes.Cover(p.Key) }), index, nil
}

// block calls read until it returns a larger index than that of the request, or the wait is over. The result is
// confirmed after the last wait, so a query that times out is as current as any other.
func (s *Store) block(ctx context.Context, where span, b Blocking, read func() (*snapshot, uint64, error)) (*snapshot, uint64, error) {
	if b.Index == 0 {
		return read()
	}
	w := s.watches.join(where)
	defer s.watches.leave(w)
	event := *w.next.Load() // before each read, so that no change falls between the read and the wait
	n, index, err := read()
	first := index // an index that goes back after a restore of etcd also ends the wait
	for isOver := index > b.Index; err == nil && index == first && !isOver; {
		if n.isLong() { // a waiting query holds no long list
			n = &snapshot{revision: n.revision}
		}
		pause := w.untilRecheck(recheck)
		if b.Index > n.revision {
			pause, isOver = aheadMax, true
		} else if !b.Consistent && w.isOpen.Load() {
			pause = w.untilRecheck(slowRecheck)
		}
		hasEvent := false
		select {
		case <-event:
			hasEvent = true
		case <-time.After(pause):
		case <-b.Until:
			isOver = true
		case <-ctx.Done():
			return nil, 0, ctx.Err()
		}
		event = *w.next.Load()
		isCurrent := false
		if n.rows == nil && !isOver && !hasEvent { // a long list is transferred again only if it may have changed
			isCurrent, n.revision, err = s.unchanged(ctx, where, n.revision)
		}
		if err == nil && !isCurrent {
			n, index, err = read()
		}
	}
	return n, index, err
}

// loadShared is loadToRead for a query. The caller must not change the snapshot. A change wakes all blocking queries of
// a span at once, so they share their reads from the second query on.
func (s *Store) loadShared(ctx context.Context, where span, b Blocking) (*snapshot, error) {
	limit := plainReadsMax
	if b.Index != 0 {
		limit = 1
	}
	return s.loads.do(ctx, s.etcd.open, where, limit, func(ctx context.Context) (*snapshot, error) { return s.loadToRead(ctx, where) })
}

// spanSince asks whether a span has changed since a revision.
type spanSince struct {
	span
	revision uint64
}

// comparison is the result for a spanSince.
type comparison struct {
	isSame   bool
	revision uint64 // the current revision
}

// unchanged is [client.unchanged] with shared reads.
func (s *Store) unchanged(ctx context.Context, where span, since uint64) (bool, uint64, error) {
	c, err := s.comparisons.do(ctx, s.etcd.open, spanSince{where, since}, 1, func(ctx context.Context) (comparison, error) {
		isSame, revision, err := s.etcd.unchanged(ctx, where, since)
		return comparison{isSame, revision}, err
	})
	return c.isSame, c.revision, err
}

// isLong reports whether a blocking query should drop the snapshot while it waits.
func (n *snapshot) isLong() bool {
	size := 0
	for _, r := range n.rows {
		size += len(r.value)
	}
	return len(n.rows) > pageRowsMin || size > heldBytesMax
}

// load returns a snapshot in which no key is held by an expired session. Whoever reads such a key frees it, so no
// agent has to search for them.
// A search in the background would make every agent watch etcd, even an agent that has no clients of locks.
func (s *Store) load(ctx context.Context, spans ...span) (*snapshot, error) {
	for {
		n, err := s.read(ctx, spans...)
		if err != nil {
			return nil, err
		}
		expired := n.expired()
		if expired == nil {
			return n, nil
		}
		if err := s.freeExpired(ctx, expired); err != nil {
			return nil, err
		}
	}
}

// loadToRead is load for a caller that writes nothing. If etcd is too full to free the expired locks, the
// snapshot only shows them as free.
func (s *Store) loadToRead(ctx context.Context, spans ...span) (*snapshot, error) {
	n, err := s.load(ctx, spans...)
	if !errors.Is(err, errFull) {
		return n, err
	}
	spans = slices.Clone(spans)
	for i := range spans {
		spans[i].namesOnly = false // the value of a held row says whether its key is deleted
	}
	if n, err = s.read(ctx, spans...); err != nil {
		return nil, err
	}
	n.hideExpired()
	return n, nil
}

// read returns the rows of some spans as they are. It initializes an empty root, and refuses an unknown format.
func (s *Store) read(ctx context.Context, spans ...span) (*snapshot, error) {
	spans = append(slices.Clip(spans), below(metaRows))
	for reads := 1; ; reads++ {
		rows, revision, err := s.etcd.read(ctx, spans)
		found, isInitialized := rows[formatRow]
		switch {
		case errors.Is(err, errRevision) && reads < readsMax:
		case err != nil:
			return nil, err
		case !isInitialized:
			if err := s.initialize(ctx); err != nil {
				return nil, err
			}
		case string(found.value) != format:
			err := fmt.Errorf("the data below %q in etcd has format %.20q, and this release supports only format %s", s.cfg.Root, found.value, format)
			s.etcd.setRefusal(err)
			return nil, err
		default:
			id := string(rows[idRow].value)
			s.etcd.id.CompareAndSwap(nil, &id)
			if own := s.etcd.storeID(); own == id || own == "" {
				return decodeRows(rows, revision)
			}
			// A concurrent first read has found another store. The next attempt has that ID as its condition.
		}
	}
}
