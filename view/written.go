package view

import (
	"iter"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Written is a shared fact as [WrittenBy] lists it.
type Written struct {
	// Namespace is that of an internal fact, and empty for all others; see [InternalFacts].
	Namespace string
	// Key is the whole key. A counter, set or register is listed once for each part of it.
	Key    string
	Writer member.NodeID
	// Time is when it was written, by the clock of the writer.
	Time time.Time
	// Deleted is set if the write was a deletion. Deletions are forgotten some time after all members
	// have seen them.
	Deleted bool
}

// WrittenBy returns the facts whose last write is by one of some nodes, ordered by key, internal ones
// first. It reads all facts of the node that f belongs to, whatever the prefix of f. Writes are not
// signed, so a member can write in the name of another.
func WrittenBy(f Facts, wrote func(member.NodeID) bool) iter.Seq[Written] {
	return func(yield func(Written) bool) {
		for e := range f.replica.Shared().Below("") {
			if !wrote(e.Dot().Origin) || !e.Visible() && !e.Deleted() {
				continue
			}
			w := Written{Key: e.Key(), Writer: e.Dot().Origin, Time: time.UnixMilli(e.Time().Millis()), Deleted: e.Deleted()}
			if name, internal := internalOf(w.Key); internal {
				w.Namespace, w.Key = name, strings.TrimPrefix(w.Key, internalMark+name+"/")
			}
			if w.Key, _, _ = strings.Cut(w.Key, partMark); !yield(w) {
				return
			}
		}
	}
}
