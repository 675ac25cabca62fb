package hearsay

import (
	"context"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/sorted"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

// Edition returns the number of the newest snapshot of a node's facts.
func (inside) Edition(n *Node) uint64 { return driverOf(n).Facts().Shared().Edition() }

// Transitions returns the edition of each snapshot that a node publishes from now on, with its changes of users' keys.
// Unlike a watch it skips no snapshot, so they stay in memory until they are read. The sequence ends with the node.
//
// Each change comes with the fact that it replaces, whose Dot is zero if the key had no value. A deletion, and a
// [ChangeMerged], has the Dot and the Time of its write, unless the node has forgotten that. The next change
// overwrites both.
func (inside) Transitions(n *Node) iter.Seq2[uint64, iter.Seq2[*Fact, *Change]] {
	type view = sorted.View[*facts.Entry]
	source, _ := driverOf(n).Facts().(interface{ Snapshots() (view, iter.Seq[view]) }) // it is one
	first, later := source.Snapshots()
	return func(yield func(uint64, iter.Seq2[*Fact, *Change]) bool) {
		t := transition{now: FactSnapshot{view: first}}
		changes := t.changes
		for next := range later {
			t.old, t.now = t.now, FactSnapshot{view: next}
			if !yield(next.Edition(), changes) {
				return
			}
		}
	}
}

// transition is two snapshots of the whole store, with the memory for one change between them.
type transition struct {
	old, now FactSnapshot
	before   Fact
	change   Change
}

// changes yields how the snapshots differ.
func (t *transition) changes(yield func(*Fact, *Change) bool) {
	old, now, c := &t.old, &t.now, &t.change
	var merged string // the key of the last part
	for was, e := range now.view.Replacements(old.view) {
		if !now.reaches(e.Key()) || !isTransition(was, e) {
			continue
		}
		*c = changeOf(e, now.view.Edition(), now)
		if c.Kind == ChangeMerged {
			if c.Fact.Key == merged || (e.Deleted() && was == nil) {
				continue
			}
			merged = c.Fact.Key
		}
		if c.Kind == ChangeDeleted || c.Kind == ChangeMerged {
			c.Fact.Dot, c.Fact.Time = dotOf(e.Dot()), time.UnixMilli(e.Time().Millis())
		}
		t.before = Fact{}
		if was != nil && was.Visible() && c.Kind != ChangeMerged {
			t.before.read(was, 0, &old.scope)
		}
		if !yield(&t.before, c) {
			return
		}
	}
	if !now.view.Missed(old.view.Edition(), "") {
		return
	}
	for f := range old.All() { // a tombstone has come and gone between the two snapshots
		if _, stays := now.view.Get(f.Key); stays {
			continue
		}
		t.before, *c = f, Change{ChangeDeleted, Fact{Key: f.Key}}
		if !yield(&t.before, c) {
			return
		}
	}
}

// isTransition reports whether an entry is a write, or ends a value. was is the entry before it, or nil.
func isTransition(was, e *facts.Entry) bool {
	switch {
	case was == nil:
		return e.Visible() || (e.Deleted() && !e.Lapsed())
	case e.Visible():
		return !was.Visible() || was.Dot() != e.Dot()
	case was.Deleted() && e.Deleted() && !e.Lapsed(): // the node may have missed a value between the two deletions
		return was.Dot() != e.Dot()
	}
	return was.Visible()
}

// attributed is a replica that tells which sequence numbers its writes take; see [kv.Options].
type attributed struct {
	kv.Replica
	author kv.Author
}

// Write implements [kv.Replica].
func (a attributed) Write(ctx context.Context, f func(kv.Machine, func(core.Input))) error {
	return a.Replica.Write(ctx, func(m kv.Machine, step func(core.Input)) {
		next := m.SharedDot()
		a.author.Begin(uint64(next.Epoch), next.Seq)
		defer func() { a.author.End(m.SharedDot().Seq) }()
		f(m, step)
	})
}
