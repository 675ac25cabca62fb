// Package watchers wakes the readers of shared facts whose keys a change touches, and no others.
//
// One goroutine compares each snapshot with the one before, and looks up the prefixes of the keys that differ.
// So a write costs the same however many readers wait for other keys, and the node's loop does none of that work.
package watchers

import (
	"cmp"
	"context"
	"iter"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/sorted"
)

type snapshot = sorted.View[*facts.Entry]

// Source has the snapshots of a node.
type Source interface {
	// Shared returns the newest one.
	Shared() sorted.View[*facts.Entry]
	// Snapshots returns the newest one, and a sequence of each later one that ends with the node.
	Snapshots() (sorted.View[*facts.Entry], iter.Seq[sorted.View[*facts.Entry]])
}

// end counts as the last byte of each key. So the prefix key+end stands for one key, and for the parts of a counter, a
// set or a register, which are stored below it.
const end = "\x00"

// Table has the readers that wait. It is safe for concurrent use.
type Table struct {
	source Source
	start  sync.Once
	ended  chan struct{} // closed when the source has
	last   uint64        // the last edition of the source; set before ended is closed

	mu      sync.Mutex
	groups  map[string]*group // by prefix
	lengths map[int]int       // how many prefixes have each length
}

// group is the readers of one prefix.
type group struct {
	readers int
	woken   chan struct{}
	// These are set before woken is closed.
	quiet uint64   // the last edition that did not touch the prefix
	first snapshot // the one after it
}

// New returns a table. Its goroutine begins with the first reader, and ends with the source.
func New(source Source) *Table {
	return &Table{source: source, ended: make(chan struct{}), groups: make(map[string]*group), lengths: make(map[int]int)}
}

// Await waits until a key that begins with prefix may have changed after the edition seen. It returns false if ctx
// or the source ends first. No such key has changed up to the edition quiet, from which the reader can go on.
//
// first is the snapshot that woke the reader, if one did. It may have a tombstone that the newest one has lost: a node
// removes that as soon as all members have it, which can be before the reader runs.
func (t *Table) Await(ctx context.Context, prefix string, seen uint64) (quiet uint64, first sorted.View[*facts.Entry], changed bool) {
	t.start.Do(func() { go t.follow(t.source.Snapshots()) }) // they begin here, before any reader looks
	for ended := false; ctx.Err() == nil; {
		g := t.join(prefix) // before the look, so that no change falls between the two
		now := t.source.Shared()
		changed = touches(now, prefix, seen)
		if changed || ended {
			t.leave(prefix, g)
			return seen, first, changed
		}
		seen, first = max(seen, now.Edition()), snapshot{}
		select {
		case <-g.woken:
			seen, first = max(seen, g.quiet), g.first
		case <-t.ended:
			seen, first, ended = max(seen, cmp.Or(g.quiet, t.last)), g.first, true
		case <-ctx.Done():
		}
		t.leave(prefix, g)
	}
	return seen, first, false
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
func (t *Table) follow(old snapshot, later iter.Seq[snapshot]) {
	defer close(t.ended)
	for now := range later {
		t.wake(old, now)
		old = now
	}
	t.last = old.Edition()
}

// wake wakes the groups that the difference of two snapshots touches.
func (t *Table) wake(old, now snapshot) {
	t.mu.Lock()
	defer t.mu.Unlock()
	wake := func(prefix string) {
		if g := t.groups[prefix]; g != nil {
			t.drop(prefix)
			g.quiet, g.first = old.Edition(), now
			close(g.woken)
		}
	}
	// A tombstone that has come and gone has left no key to look up.
	eachGroup, keys := now.Lost() > old.Edition(), 0
	for e := range now.Since(old.Edition(), "") {
		keys++
		if keys > len(t.groups) { // as when the node loads: then it is cheaper to ask the groups
			eachGroup = true
			break
		}
		key := e.Key()
		for length := range t.lengths {
			if length <= len(key) {
				wake(key[:length])
			} else if length == len(key)+len(end) {
				wake(key + end)
			}
		}
	}
	if !eachGroup {
		return
	}
	for prefix := range t.groups {
		if touches(now, prefix, old.Edition()) {
			wake(prefix)
		}
	}
}
