package hearsay

import (
	"context"
	"iter"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/internal/frontend/settle"
	"github.com/hearsay-gossip/hearsay/member"
)

// FactsOf is [Node.Facts] for a simulated node.
func (inside) FactsOf(r kv.Replica, prefix string) Facts { return factsOf(r, prefix) }

// FactsAfter returns the facts of s that come after a key, in the order of their keys.
func (inside) FactsAfter(s FactSnapshot, key string) iter.Seq[Fact] { return factsAfter(s, key) }

// NextBelow is [Facts.Next] for the keys that begin with start. A key followed by the byte 0 selects only that key.
func (inside) NextBelow(ctx context.Context, f Facts, after FactSnapshot, start string) (FactSnapshot, bool) {
	return nextBelow(ctx, f, after, start)
}

// DeleteOlder deletes those of some keys whose values were written before a time, and returns their number.
func (inside) DeleteOlder(ctx context.Context, f Facts, keys []string, before time.Time) (int, error) {
	return f.eraseAll(ctx, keys, before.UnixMilli())
}

// WithDisk returns facts whose writes wait for a disk, which must be comparable.
func (inside) WithDisk(f Facts, d kv.Disk) Facts {
	f.disk = d
	return f
}

// ByValue returns f with revisions that count only changes of what a key holds: a write of the value and
// flags that the key has already, or a second deletion, leaves its revision as it is. It is for reads,
// not for watches.
func (inside) ByValue(f Facts) Facts {
	f.byValue = true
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

// factsAfter returns the facts of s that come after a key, in the order of their keys.
func factsAfter(s FactSnapshot, key string) iter.Seq[Fact] {
	return func(yield func(Fact) bool) {
		for e, revision := range s.view.SinceAfter(0, s.prefix, s.prefix+key) {
			if s.shows(e) && s.hasFact(e.Key()) && !yield(factOf(e, revision, &s.scope)) {
				return
			}
		}
	}
}

// Folders returns the keys that begin with start and that keep accepts, in order. A key that has the
// separator after start is cut behind it. Such a folder is listed once, and its other keys are not read.
func (inside) Folders(s FactSnapshot, start, separator string, keep func(key string) bool) (names []string) {
	below := s.prefix + start
	for from, more := below, true; more; {
		more = false
		for e := range s.view.From(from) {
			if !strings.HasPrefix(e.Key(), below) {
				break
			}
			if !s.shows(e) || !s.hasFact(e.Key()) || !keep(s.keyOf(e.Key())) {
				continue
			}
			name := s.keyOf(e.Key())
			i := strings.Index(name[len(start):], separator)
			if separator == "" || i < 0 {
				names = append(names, name)
				continue
			}
			name = name[:len(start)+i+len(separator)]
			names = append(names, name)
			from, more = after(s.prefix + name)
			break
		}
	}
	return names
}

// after returns the least text that is greater than all that begin with prefix; false if there is none.
func after(prefix string) (string, bool) {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return prefix[:i] + string([]byte{prefix[i] + 1}), true
		}
	}
	return "", false
}

// settler is a [kv.Replica] that can wait for readers and disks at once. Real nodes are.
type settler interface {
	Settling(goal settle.Goal) (kv.Replica, settle.Wait)
}

// Settling returns the wait for all writes that the node has made by the time of its call, and a variant of f whose
// write begins that wait in its own turn of the node. That saves a turn, and a datagram. Other replicas than those of
// real nodes wait only for readers.
func (inside) Settling(f Facts, goal settle.Goal) (_ Facts, wait settle.Wait) {
	if r, isReal := f.replica.(settler); isReal {
		f.replica, wait = r.Settling(goal)
		return f, wait
	}
	return f, func(ctx context.Context) (r settle.Result) {
		var lacking []Member
		lacking, r.Err = f.Confirm(ctx)
		for i := range lacking {
			r.Lacking = append(r.Lacking, lacking[i].Name)
		}
		return r
	}
}

// WrittenBy returns the facts whose last write is by one of some nodes, ordered by key, internal ones
// first. It reads all facts of the node that f belongs to, whatever the prefix of f. Writes are not
// signed, so a member can write in the name of another.
func (inside) WrittenBy(f Facts, wrote func(member.NodeID) bool) iter.Seq[kv.Written] {
	return func(yield func(kv.Written) bool) {
		for e := range f.replica.Shared().Below("") {
			if !wrote(e.Dot().Origin) || !e.Visible() && !e.Deleted() {
				continue
			}
			w := kv.Written{Key: e.Key(), Writer: e.Dot().Origin, Time: time.UnixMilli(e.Time().Millis()), Deleted: e.Deleted()}
			if name, internal := internalOf(w.Key); internal {
				w.Namespace, w.Key = name, strings.TrimPrefix(w.Key, internalMark+name+"/")
			}
			if w.Key, _, _ = strings.Cut(w.Key, partMark); !yield(w) {
				return
			}
		}
	}
}
