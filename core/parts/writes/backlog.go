package writes

import "github.com/hearsay-gossip/hearsay/core/facts"

// backlog is the writes of shared facts that wait to be broadcast, in their order. It shares its entries with the store.
type backlog struct {
	entries []*facts.Entry
	bytes   int
}

// sizeOf returns the most that a write takes in a batch.
func sizeOf(e *facts.Entry) int { return writeHead + len(e.Key()) + len(e.Value()) }

func (b *backlog) add(e *facts.Entry) {
	b.entries = append(b.entries, e)
	b.bytes += sizeOf(e)
}

// next returns the writes for a batch of some size, and one at least. A value takes the deletions that follow it along: a
// register deletes its former values right after it has written the new one, and all must arrive together.
func (b *backlog) next(size int) (entries []*facts.Entry, bytes int) {
	hasValue := false
	for i, e := range b.entries {
		limit := size
		if e.Deleted() && hasValue {
			limit = size + deletionsMax + sizeOf(b.entries[0])
		}
		if i > 0 && bytes+sizeOf(e) > min(limit, broadcastMax) {
			return b.entries[:i], bytes
		}
		bytes += sizeOf(e)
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
func (b *backlog) isObsolete(store *facts.Store) bool {
	const samples = 64
	all, current := 0, 0
	for i := 0; i < len(b.entries); i += 1 + len(b.entries)/samples {
		e := b.entries[i]
		all += sizeOf(e)
		if holder := store.Lookup(e.Key()); e.Deleted() || (holder != nil && holder.Dot() == e.Dot()) {
			current += sizeOf(e)
		}
	}
	return 2*current < all
}
