// Package kv says what the KV API of the root package needs from a real or simulated node, and makes writes wait for
// other members and their disks.
package kv

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/internal/core/sorted"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Replica is what Facts need of a node. Real and simulated nodes implement it.
type Replica interface {
	// Shared returns the newest snapshot for readers. It takes no lock.
	Shared() sorted.View[*facts.Entry]
	// SharedNow is like Shared, and also returns the time by which values expire, in milliseconds
	// since 1970. It may return 0 if none of them has a TTL.
	SharedNow() (sorted.View[*facts.Entry], uint64)
	// SharedTime returns the time by which values expire.
	SharedTime() time.Time
	// Write calls f, which may step the machine. When Write returns, Shared has the result. An
	// error means that f was not called.
	Write(ctx context.Context, f func(m Machine, step func(core.Input))) error
	// Await waits until Shared has a later edition than seen. It returns false if ctx or the
	// node ends first, and on a simulated node, where no time passes while a caller waits.
	Await(ctx context.Context, seen uint64) bool
	// Follow arranges for f to be called now and again after changes, one call at a time, until ctx
	// or the node ends. Follow does not wait for these calls.
	Follow(ctx context.Context, f func())
	// Confirm steps the machine with a [core.Confirm], and waits until that is done.
	Confirm(ctx context.Context) (lacking []view.Member, err error)
	// Turn is Write for a function that writes no fact, so it also works while the node leaves.
	Turn(ctx context.Context, f func(m Machine, step func(core.Input))) error
	// AwaitClosed waits until a step of the machine has closed a channel. It fails if ctx or the node ends first, and
	// in a handler of a simulated node, where no time can pass.
	AwaitClosed(ctx context.Context, closed <-chan struct{}) error
	// Until is AwaitClosed for a condition, which it polls.
	Until(ctx context.Context, holds func() bool) error
	// Current reports whether the node has joined and synced, and is not stale.
	Current() bool
	// Save returns when all shared facts that the node has now are on its disk, or with the reason why they are not.
	// A node without a disk returns false and nil.
	Save(ctx context.Context) (saved bool, err error)
}

// Machine is the part of [core.Machine] that a write may read before it steps the machine.
type Machine interface {
	// Shared returns the entry of a key; nil if the key has no value.
	Shared(key string) *facts.Entry
	// EachShared calls visit for the entries whose keys begin with prefix and have a value,
	// until visit returns false.
	EachShared(prefix string, visit func(*facts.Entry) bool)
	// SharedDot returns the dot of the next write.
	SharedDot() wire.Dot
	// Freshness returns what the node knows of the age of its data, and of the members that it misses.
	Freshness() freshness.Status
}

// Written is a shared fact with its last writer.
type Written struct {
	// Namespace is that of an internal fact, and empty for all others.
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
