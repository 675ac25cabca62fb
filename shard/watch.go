package shard

import (
	"context"
	"fmt"
	"iter"

	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// Watch yields the present entry of a key, and then its changes, including its deletion and its expiry. It sees only writes that
// [Map.Get] would see. A reader that is slower than the writers skips to the latest entry, and always reaches that. The watch goes on by itself when
// the key's owner changes. All watchers of a key at one member share one call at the owner.
//
// If the key is unavailable, has been without an owner for 8 s, or has a value that does not decode, Watch yields that error once, and goes
// on unless the loop ends. It ends without an error when ctx does, and with [ErrClosed] when the map closes.
func (m *Map[V]) Watch(ctx context.Context, key string) iter.Seq2[Entry[V], error] {
	return func(yield func(Entry[V], error) bool) {
		m.calls.Watch(ctx, key, func(encoded message.Entry, err error) bool {
			e := Entry[V]{Key: key}
			if err == nil {
				e, err = m.decodeEntry(encoded)
			}
			return yield(e, m.describe("watch", err))
		})
	}
}

// ChangeKind says what a [Change] is.
type ChangeKind uint8

// The kinds of changes. The zero value comes with an error that concerns no single key.
const (
	// Written means that the key has this entry now.
	Written = ChangeKind(call.Written)
	// Removed means that the key has been deleted, has expired, or has been evicted from a cache.
	Removed = ChangeKind(call.Removed)
	// Moved means that another member owns the key now. Only [Map.WatchOwn] yields it.
	Moved = ChangeKind(call.Moved)
	// Current means that the watch has yielded all keys that existed when it began, unless they are gone since. It has no entry.
	Current = ChangeKind(call.Current)
)

// String returns the name of the kind in lower case, such as "written".
func (k ChangeKind) String() string {
	switch k {
	case Written:
		return "written"
	case Removed:
		return "removed"
	case Moved:
		return "moved"
	case Current:
		return "current"
	}
	return fmt.Sprintf("ChangeKind(%d)", uint8(k))
}

// Change is what [Map.WatchAll] and [Map.WatchOwn] yield.
type Change[V any] struct {
	Kind  ChangeKind
	Entry Entry[V] // it has only the Key if the kind is Removed or Moved
}

// WatchAll yields the entries whose keys begin with a prefix as [Written], then one [Current], and then the changes of such keys. A
// reader who applies them to a Go map ends with exactly the map's entries, also through moves, crashes and partitions.
//
// The watch sees only writes that [Map.Get] would see. It is no log: if a key changes faster than the reader follows, or twice within a few
// milliseconds, the reader skips to its latest entry. The changes of one key come in their order, and those of different keys in any. The
// first entries come in the order of their keys, except for those that change or are unavailable meanwhile. The loop may take any time
// without delaying other watchers, and may call the map.
//
// All watchers of a prefix at one member share one list of its keys, which takes 120 bytes for each beside the key itself. The lists of a
// member may take an eighth of its [Options.MaxBytes] together. A watch that needs more ends with [ErrFull].
//
// While keys are unavailable, WatchAll yields an error that wraps [ErrUnavailable] once, reports none of them as removed, and goes on with
// the others. It does so too when they have been without an owner for 8 s. Current waits for all of them. An entry whose value does not
// decode is Written with an error that wraps [typed.ErrDecode], and the watch goes on. It ends without an error when ctx does, with
// [ErrClosed] when the map closes, and with [hearsay.ErrTooOld] if an owner runs release 0.12.
func (m *Map[V]) WatchAll(ctx context.Context, prefix string) iter.Seq2[Change[V], error] {
	return m.watchAll(ctx, call.Scope{Prefix: prefix})
}

// WatchOwn is [Map.WatchAll] for the keys that this member owns, so that work can follow its data. A key that comes to this member is
// [Written], and one that goes to another is [Moved]. At a connected member, the watch yields only [Current].
//
// In a settled map, each key is with the watch of exactly one member. While keys move, a key may be with two or with none, and during a
// partition each side may have it. The watch is therefore no lock: claim a piece of work with [Map.PutIf] or an operation before you do it.
func (m *Map[V]) WatchOwn(ctx context.Context, prefix string) iter.Seq2[Change[V], error] {
	return m.watchAll(ctx, call.Scope{Prefix: prefix, IsOwn: true})
}

func (m *Map[V]) watchAll(ctx context.Context, scope call.Scope) iter.Seq2[Change[V], error] {
	return func(yield func(Change[V], error) bool) {
		m.calls.WatchAll(ctx, scope, func(kind call.ChangeKind, encoded message.Entry, err error) bool {
			change := Change[V]{Kind: ChangeKind(kind), Entry: entryOf(encoded, *new(V))}
			if err == nil && encoded.Found {
				change.Entry.Value, err = m.values.decode(encoded.Value)
			}
			return yield(change, m.describe("watch", err))
		})
	}
}
