package shard_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

const (
	watchedKey = "set0"
	// slowPause is how long a slow reader takes for each change.
	slowPause = 700 * time.Millisecond
)

// storyWatches are the watches of a story. Each run of a member has one of a single key, two of a prefix, and one of its own keys.
type storyWatches struct {
	watched  sync.Map      // the last value of watchedKey at each map
	wentBack atomic.Bool   // a watch of watchedKey has lost a word
	replays  sync.Map      // of each map
	removals sync.Map      // for each key, the name of a replay that was told of its removal
	hurry    chan struct{} // closed when the slow readers should catch up
}

// replay is a reader who applies the changes of a watch to a Go map.
type replay struct {
	node          int
	prefix        string
	isOwn, isSlow bool

	mu       sync.Mutex
	entries  map[string]string
	currents int
	lastErr  error
	hasEnded bool
}

func (r *replay) kind() string {
	switch {
	case r.isOwn:
		return "WatchOwn"
	case r.isSlow:
		return "slow WatchAll"
	}
	return "WatchAll"
}

func (r *replay) name() string { return fmt.Sprintf("%s of %q at n%d", r.kind(), r.prefix, r.node) }

// beginWatches makes a run of a member watch the map until that closes, unless it does so already.
func (s *story) beginWatches(i int, m *shard.Map[string]) {
	if _, isWatching := s.watched.LoadOrStore(m, ""); isWatching {
		return
	}
	go s.watchKey(i, m)
	prefixes := []string{"", "mixed", "idle"} // the two readers of some members share one
	replays := []*replay{
		{node: i, prefix: prefixes[i%3]},
		{node: i, prefix: prefixes[i/2%3], isSlow: true},
		{node: i, isOwn: true},
	}
	s.replays.Store(m, replays)
	for _, r := range replays {
		watch := m.WatchAll
		if r.isOwn {
			watch = m.WatchOwn
		}
		go s.follow(r, watch(context.Background(), r.prefix))
	}
}

func (s *story) watchKey(i int, m *shard.Map[string]) {
	last := ""
	for e, err := range m.Watch(context.Background(), watchedKey) {
		if err != nil {
			continue
		}
		if !strings.HasPrefix(e.Value, last) {
			s.t.Logf("the watch at n%d goes from %q to %q", i, last, e.Value)
			s.wentBack.Store(true)
		}
		last = e.Value
		s.watched.Store(m, last)
	}
}

// follow reads a watch to its end. A slow reader also begins late, so it may join a list that another has made.
func (s *story) follow(r *replay, changes iter.Seq2[shard.Change[string], error]) {
	dawdle := func() {
		if r.isSlow {
			select {
			case <-time.After(slowPause):
			case <-s.hurry:
			}
		}
	}
	dawdle()
	began := s.clock.Add(1)
	for change, err := range changes {
		s.apply(r, change, err, began)
		dawdle()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasEnded = true
}

// apply gives a reader one item of a watch that began at some time.
func (s *story) apply(r *replay, change shard.Change[string], err error, began int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.entries == nil {
		r.entries = map[string]string{}
	}
	r.lastErr = err
	key := change.Entry.Key
	switch {
	case errors.Is(err, shard.ErrUnavailable), errors.Is(err, shard.ErrClosed):
	case errors.Is(err, shard.ErrFull) && s.isLimited(r.node):
	case err != nil:
		s.t.Errorf("%s: %v", r.name(), err)
	case change.Kind == shard.Written:
		r.entries[key] = unpadded(change.Entry.Value)
		s.noteVersion(change.Entry)
	case change.Kind == shard.Removed:
		delete(r.entries, key)
		s.removals.Store(key, r.name())
		s.seen.add("Removed")
	case change.Kind == shard.Moved && r.isOwn:
		delete(r.entries, key)
		s.seen.add("Moved")
	case change.Kind == shard.Current:
		r.currents++
		if !r.isOwn { // the reader now has what a listing would have given it
			s.addListing(listing{event{began: began, ended: s.clock.Add(1)}, r.name(), r.prefix, maps.Clone(r.entries)})
		}
	default:
		s.t.Errorf("%s yields %+v", r.name(), change)
	}
}

// checkWatches checks what the readers of a settled map have ended with. Each key must be with the WatchOwn of its owner, and no other.
func (s *story) checkWatches() {
	for _, i := range s.Running() {
		if last, _ := s.watched.Load(s.at(i)); last != s.final[watchedKey] {
			s.t.Errorf("the watch at n%d has ended with %q, want %q", i, last, s.final[watchedKey])
		}
		replays, _ := s.replays.Load(s.at(i))
		for _, r := range replays.([]*replay) {
			s.checkReplay(r)
		}
	}
}

func (s *story) checkReplay(r *replay) {
	want := maps.Clone(s.final)
	maps.DeleteFunc(want, func(key, value string) bool {
		isElsewhere := r.isOwn && s.homes(key)[0] != r.node
		return value == "" || !strings.HasPrefix(key, r.prefix) || isElsewhere
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.hasEnded && errors.Is(r.lastErr, shard.ErrFull): // its member has too little memory for the list
	case r.hasEnded:
		s.t.Errorf("%s has ended with %v", r.name(), r.lastErr)
	case r.currents != 1:
		s.t.Errorf("%s has yielded Current %d times", r.name(), r.currents)
	case !maps.Equal(r.entries, want):
		s.t.Errorf("%s has ended with %q in place of %q", r.name(), without(r.entries, want), without(want, r.entries))
	default:
		s.seen.add("exact " + r.kind())
	}
}

// without returns the entries of a map that another lacks.
func without(entries, others map[string]string) map[string]string {
	entries = maps.Clone(entries)
	maps.DeleteFunc(entries, func(key, value string) bool { return others[key] == value })
	return entries
}

// checkRemovals checks that no reader was told of the removal of a key that was never deleted. One side of a partition may lack the last
// writes before it, so unless the story was calm, that is sure only for the idle keys; see "Exceptions" in the package's documentation.
func (s *story) checkRemovals(t *testing.T, isCalm bool) {
	for key, events := range s.byKey() {
		isSure := isCalm || (strings.HasPrefix(key, "idle") && s.lostShards == 0)
		if reader, wasTold := s.removals.Load(key); wasTold && isSure && !mayBeDeleted(events) {
			t.Errorf("%s has reported the removal of %s, which was never deleted", reader, key)
			logEvents(t, events)
		}
	}
}
