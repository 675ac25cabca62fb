package hearsay

import (
	"cmp"
	"iter"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

// FactsOf is [Node.Facts] for a simulated node.
func (inside) FactsOf(r kv.Replica, prefix string) Facts { return factsOf(r, prefix) }

// With returns f with options, which add to those that f has.
func (inside) With(f Facts, o kv.Options) Facts {
	if o.Namespace != "" {
		f.scope = scope{prefix: internalMark + o.Namespace + "/", suffix: partMark}
	}
	if o.Reserved != nil {
		f.reserved = new(o.Reserved)
	}
	if !o.Before.IsZero() {
		f.before = o.Before.UnixMilli()
	}
	if o.Wait != nil {
		o.Wait.Replica, f.wait = f.replica, o.Wait
	}
	if o.Author != nil {
		f.replica = attributed{f.replica, o.Author}
	}
	f.restores = f.restores || o.Restores
	f.byValue = f.byValue || o.ByValue
	f.awaited = cmp.Or(o.Awaited, f.awaited)
	f.unsaved = f.unsaved || o.Unsaved || o.Wait != nil
	return f
}

// revision returns the revision of an entry that was set in an edition.
func (s *scope) revision(e *facts.Entry, edition uint64) uint64 {
	if s.byValue {
		return edition - e.Unchanged()
	}
	return edition
}

// ChangedSince returns the facts of s that have changed since an edition, in the order of their keys,
// and the edition of s. Deleted facts have no value. complete is false if deletions were forgotten.
func (inside) ChangedSince(s FactSnapshot, since uint64) (changed []Fact, edition uint64, complete bool) {
	if s.view.Missed(since, s.prefix) {
		return nil, s.view.Edition(), false
	}
	for e, revision := range s.view.Since(since, s.prefix) {
		if s.hasFact(e.Key()) {
			changed = append(changed, changeOf(e, revision, &s).Fact)
		}
	}
	return changed, s.view.Edition(), true
}

// FactsFrom is [FactSnapshot.Below] for the facts from a key on, which must begin with start.
func (inside) FactsFrom(s FactSnapshot, start, key string) iter.Seq[Fact] {
	return func(yield func(Fact) bool) {
		if f, found := s.Get(key); found && !yield(f) {
			return
		}
		for e, revision := range s.view.SinceAfter(0, s.prefix+start, s.prefix+key) {
			if s.shows(e) && s.hasFact(e.Key()) && !yield(factOf(e, revision, &s.scope)) {
				return
			}
		}
	}
}

// Written returns the last write of each key, ordered by key, with the internal facts first. It reads all facts of the
// node that f belongs to, whatever the prefix of f. Writes are not signed, so a member can write in the name of another.
func (inside) Written(f Facts) iter.Seq[kv.Written] {
	return func(yield func(kv.Written) bool) {
		for e := range f.replica.Shared().Below("") {
			if !e.Visible() && !e.Deleted() {
				continue
			}
			w := kv.Written{Key: e.Key(), Writer: e.Dot().Origin, Time: time.UnixMilli(e.Time().Millis()), Deleted: e.Deleted()}
			if name, internal := internalOf(w.Key); internal {
				w.Namespace, w.Key = name, w.Key[min(len(internalMark)+len(name)+1, len(w.Key)):]
			}
			w.Key, _, _ = strings.Cut(w.Key, partMark)
			if !yield(w) {
				return
			}
		}
	}
}
