// Package watchers wakes the readers of shared facts whose keys a change touches, and no others.
//
// One goroutine compares each snapshot with the one before, and looks up the prefixes of the keys that differ.
// So a write costs the same however many readers wait for other keys, and the node's loop does none of that work.
package watchers

import (
	"context"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/sorted"
)

type snapshot = sorted.View[*facts.Entry]

// Source has the snapshots of a node. The methods are those of view.Replica.
type Source interface {
	Shared() sorted.View[*facts.Entry]
	Await(ctx context.Context, seen uint64) bool
}

// end counts as the last byte of each key. So the prefix key+end stands for one key, and for the parts of a counter, a
// set or a register, which are stored below it.
const end = "\x00"

// Table has the readers that wait. It is safe for concurrent use.
type Table struct {
	source Source
	start  sync.Once
	ended  chan struct{} // closed when the source has

	mu      sync.Mutex
	groups  map[string]*group // by prefix
	lengths map[int]int       // how many prefixes have each length
}

// group is the readers of one prefix.
type group struct {
	readers int
	woken   chan struct{}
	quiet   uint64 // set before woken is closed: the last edition that did not touch the prefix
}

// New returns a table. Its goroutine begins with the first reader, and ends with the source.
func New(source Source) *Table {
	return &Table{source: source, ended: make(chan struct{}), groups: make(map[string]*group), lengths: make(map[int]int)}
}

// Await waits until a key that begins with prefix may have changed after the edition seen. It returns false if ctx
// or the source ends first. No such key has changed up to the edition quiet, from which the reader can go on.
func (t *Table) Await(ctx context.Context, prefix string, seen uint64) (quiet uint64, changed bool) {
	t.start.Do(func() { go t.follow(t.source.Shared()) }) // the snapshot is taken here, before any reader looks
	for ended := false; ctx.Err() == nil; {
		g := t.join(prefix) // before the look, so that no change falls between the two
		now := t.source.Shared()
		changed = touches(now, prefix, seen)
		if changed || ended {
			t.leave(prefix, g)
			return seen, changed
		}
		seen = max(seen, now.Edition())
		select {
		case <-g.woken:
			seen = max(seen, g.quiet)
		case <-t.ended:
			ended = true
		case <-ctx.Done():
		}
		t.leave(prefix, g)
	}
	return seen, false
}

// touches reports whether a snapshot has news below a prefix.
func touches(now snapshot, prefix string, seen uint64) bool {
	for range now.Since(seen, prefix) {
		return true
	}
	key, alone := strings.CutSuffix(prefix, end)
	if _, edition := now.Find(key); alone && edition > seen {
		return true
	}
	return now.Missed(seen, key)
}

func (t *Table) join(prefix string) *group {
	t.mu.Lock()
	defer t.mu.Unlock()
	g := t.groups[prefix]
	if g == nil {
		g = &group{woken: make(chan struct{})}
		t.groups[prefix] = g
		t.lengths[len(prefix)]++
	}
	g.readers++
	return g
}

func (t *Table) leave(prefix string, g *group) {
	t.mu.Lock()
	defer t.mu.Unlock()
	g.readers--
	if g.readers == 0 && t.groups[prefix] == g {
		t.drop(prefix)
	}
}

func (t *Table) drop(prefix string) {
	delete(t.groups, prefix)
	t.lengths[len(prefix)]--
	if t.lengths[len(prefix)] == 0 {
		delete(t.lengths, len(prefix))
	}
}

// follow wakes readers until the source ends.
func (t *Table) follow(old snapshot) {
	defer close(t.ended)
	for t.source.Await(context.Background(), old.Edition()) {
		now := t.source.Shared()
		t.wake(old, now)
		old = now
	}
}

// wake wakes the groups that the difference of two snapshots touches.
func (t *Table) wake(old, now snapshot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	wake := func(prefix string) {
		if g := t.groups[prefix]; g != nil {
			t.drop(prefix)
			g.quiet = old.Edition()
			close(g.woken)
		}
	}
	if now.Lost() > old.Edition() { // a tombstone has come and gone, and its key is not known
		for prefix := range t.groups {
			wake(prefix)
		}
	}
	for e := range now.Since(old.Edition(), "") {
		key := e.Key()
		for length := range t.lengths {
			if length <= len(key) {
				wake(key[:length])
			} else if length == len(key)+len(end) {
				wake(key + end)
			}
		}
	}
}
