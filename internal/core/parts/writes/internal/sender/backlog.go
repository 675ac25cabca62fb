package sender

import "github.com/hearsay-gossip/hearsay/internal/core/facts"

// backlog holds the writes that wait to be broadcast, and divides them into batches. It shares its entries with the store.
//
// Invariants: the entries are in the order of their numbers, bytes is the sum of their sizes, and no batch is larger
// than [BroadcastMax].
type backlog struct {
	entries []*facts.Entry
	bytes   int
}

// SizeOf returns the most that a write takes in a batch.
func SizeOf(e *facts.Entry) int { return WriteHead + len(e.Key()) + len(e.Value()) }

func (b *backlog) isEmpty() bool { return len(b.entries) == 0 }

// first and last return the numbers of the oldest and the newest write. The backlog must not be empty.
func (b *backlog) first() uint64 { return b.entries[0].Dot().Seq }
func (b *backlog) last() uint64  { return b.entries[len(b.entries)-1].Dot().Seq }

func (b *backlog) add(e *facts.Entry) {
	b.entries = append(b.entries, e)
	b.bytes += SizeOf(e)
}

// next returns the writes for a batch of some size, and one at least. A value takes the deletions that follow it along: a
// register deletes its former values right after it has written the new one, and all must arrive together.
func (b *backlog) next(size int) (entries []*facts.Entry, bytes int) {
	hasValue := false
	for i, e := range b.entries {
		limit := size
		if e.Deleted() && hasValue {
			limit = size + deletionsMax + SizeOf(b.entries[0])
		}
		if i > 0 && bytes+SizeOf(e) > min(limit, BroadcastMax) {
			return b.entries[:i], bytes
		}
		bytes += SizeOf(e)
		hasValue = hasValue || !e.Deleted()
	}
	return b.entries, bytes
}

// remove removes what next has returned.
func (b *backlog) remove(count, bytes int) {
	clear(b.entries[:count])
	b.entries, b.bytes = b.entries[count:], b.bytes-bytes
	if len(b.entries) == 0 {
		b.entries = nil
	}
}

// isObsolete reports whether most of the backlog is values that were replaced since. It looks at a sample.
func (b *backlog) isObsolete(store Store) bool {
	const samples = 64
	all, current := 0, 0
	for i := 0; i < len(b.entries); i += 1 + len(b.entries)/samples {
		e := b.entries[i]
		all += SizeOf(e)
		if holder := store.Lookup(e.Key()); e.Deleted() || (holder != nil && holder.Dot() == e.Dot()) {
			current += SizeOf(e)
		}
	}
	return 2*current < all
}
