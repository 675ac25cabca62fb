package timeline

import (
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// flood counts changes that are bound for a summary, so that an import costs no entry, lock or lookup for each of its keys.
// It begins when a change joins the summary of a folder or of all keys. It takes the next changes in that group, as long
// as they are of the same snapshot, writer and token.
type flood struct {
	scopes [3]scope // from that of the summary on
	depth  int      // how many there are; 0 if there is no flood
	since  time.Time

	accessor           string
	changes, deletions int
	first, last        time.Time
}

// begin takes the result of [limiter.offer]. The flood takes no change from before a time.
func (f *flood) begin(held []scope, accessor string, since time.Time) {
	if len(held) > 0 && held[0].level != objects {
		*f = flood{accessor: accessor, since: since}
		f.depth = copy(f.scopes[:], held)
	}
}

// count reports whether a change belongs to the flood, and then counts it.
func (f *flood) count(c *hearsay.Change, at time.Time, accessor string) bool {
	if f.depth == 0 || accessor != f.accessor || !f.covers(c.Fact.Key) || at.Before(f.since) {
		return false
	}
	if f.changes == 0 || at.Before(f.first) {
		f.first = at
	}
	if at.After(f.last) {
		f.last = at
	}
	f.changes++
	if c.Kind == hearsay.ChangeDeleted {
		f.deletions++
	}
	return true
}

func (f *flood) covers(key string) bool {
	group := &f.scopes[0]
	if group.level == folders && group.name == "" {
		return !strings.Contains(key, "/")
	}
	return strings.HasPrefix(key, group.name)
}

// endFlood adds what the flood has counted to its summary.
func (t *Timeline) endFlood(b *batch) {
	f := &b.flood
	scopes := f.scopes[:f.depth]
	f.depth = 0
	if len(scopes) == 0 || f.changes == 0 {
		return
	}
	e := Entry{
		Kind: api.KindKeysChanged, Key: scopes[0].name, Changes: f.changes, First: stamp(f.first), Time: stamp(f.last),
		Member: b.writer.name, Accessor: f.accessor,
	}
	if f.deletions == f.changes {
		e.Detail = allDeletions
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.limiter.merge(b.now, &e, scopes)
	t.saver.touch()
}
