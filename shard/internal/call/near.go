package call

import (
	"container/list"
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// A near copy is an entry that this member has read from its owner, and repeats for some time.
//
// That time counts from the start of the read, so a copy is gone at most that long after any member's write has returned. This member's
// own writes drop the copy when they end. A read that was in flight at that moment may have the older value, and keeps no copy.

const (
	// nearShare is the part of the map's memory that the copies may take.
	nearShare = 16
	// nearOverhead is about the memory of a copy without its key and value.
	nearOverhead = 336
	// nearStripes is how many counters of writes there are. With fewer, the writes of other keys would keep more reads from making copies.
	nearStripes = 1024
	// touchInterval is how often owners hear which copies have been read.
	touchInterval = 2 * time.Second
)

// nearCache has a member's near copies. Reading one takes no lock, and allocates nothing. Its times are those of [counts.now].
// A nil nearCache has no copies, and keeps none.
type nearCache struct {
	ttl  time.Duration
	room func() int64 // of the whole map
	seed maphash.Seed

	byKey  sync.Map                   // of *nearCopy; changed only under mu
	used   atomic.Pointer[nearUse]    // the top of a stack of the copies that have been read since the owners last heard
	writes [nearStripes]atomic.Uint64 // that have ended, by the hash of the key; changed only under mu

	mu     sync.Mutex
	order  list.List // of *nearCopy, the oldest first
	sorted nearTree
	bytes  int64
}

type nearCopy struct {
	entry        message.Entry
	began, until time.Duration
	place        *list.Element
	left, right  *nearCopy // in the tree
	use          *nearUse
}

// nearUse is the part of a copy that may outlast it on the stack, and so has no value.
type nearUse struct {
	key       string
	isStacked atomic.Bool
	below     *nearUse
}

func (c *nearCopy) size() int64 {
	return int64(len(c.entry.Key)+len(c.entry.Value)+len(c.entry.Tag)) + nearOverhead
}

func newNearCache(ttl time.Duration, room func() int64) *nearCache {
	return &nearCache{ttl: ttl, room: room, seed: maphash.MakeSeed(), sorted: nearTree{seed: maphash.MakeSeed()}}
}

func (n *nearCache) copyOf(key string) *nearCopy {
	found, _ := n.byKey.Load(key)
	c, _ := found.(*nearCopy)
	return c
}

// get returns the entry of a key's copy, or nil.
func (n *nearCache) get(key string, now time.Duration) *message.Entry {
	if n == nil {
		return nil
	}
	c := n.copyOf(key)
	if c == nil || now >= c.until {
		return nil
	}
	if use := c.use; !use.isStacked.Load() && use.isStacked.CompareAndSwap(false, true) {
		use.below = n.used.Load()
		for !n.used.CompareAndSwap(use.below, use) {
			use.below = n.used.Load()
		}
	}
	return &c.entry
}

// nearRead is the state of things at the start of a read.
type nearRead struct {
	began  time.Duration
	writes uint64
}

func (n *nearCache) writesOf(key string) *atomic.Uint64 {
	return &n.writes[maphash.String(n.seed, key)%nearStripes]
}

// beginRead is called before a read is sent.
func (n *nearCache) beginRead(key string, now time.Duration) nearRead {
	if n == nil {
		return nearRead{}
	}
	return nearRead{now, n.writesOf(key).Load()}
}

// keep makes a copy of the result of a read, unless that may be outdated or does not fit.
func (n *nearCache) keep(read nearRead, e message.Entry, now time.Duration) {
	life := n.ttl - (now - read.began)
	if e.Expires != 0 {
		life = min(life, time.Until(time.UnixMicro(int64(e.Expires))))
	}
	c := &nearCopy{entry: e, began: read.began, until: now + min(life, message.Forever-now)}
	limit := n.room() / nearShare
	if life <= 0 || c.size() > limit {
		return
	}
	// The strings may be parts of larger ones.
	c.entry.Key, c.entry.Value, c.entry.Tag = strings.Clone(e.Key), strings.Clone(e.Value), strings.Clone(e.Tag)
	c.use = &nearUse{key: c.entry.Key}

	n.mu.Lock()
	defer n.mu.Unlock()
	old := n.copyOf(e.Key)
	isOvertaken := old != nil && old.began > c.began
	if isOvertaken || n.writesOf(e.Key).Load() != read.writes {
		return
	}
	if old != nil {
		n.unlist(old)
	}
	c.place = n.order.PushBack(c)
	n.sorted.insert(c)
	n.bytes += c.size()
	n.byKey.Store(c.entry.Key, c)
	n.trim(limit, now)
}

// trim removes the oldest copies while they have expired, or all take more than a limit. A busy key thus loses its copy like any
// other, which costs it a single read. The caller holds mu.
func (n *nearCache) trim(limit int64, now time.Duration) {
	for n.order.Len() > 0 {
		oldest, _ := n.order.Front().Value.(*nearCopy)
		if n.bytes <= limit && now < oldest.until {
			return
		}
		n.remove(oldest)
	}
}

func (n *nearCache) unlist(c *nearCopy) {
	n.order.Remove(c.place)
	n.sorted.remove(c)
	n.bytes -= c.size()
}

func (n *nearCache) remove(c *nearCopy) {
	n.unlist(c)
	n.byKey.Delete(c.entry.Key)
}

// drop is called when a write of a key has ended, whatever its result.
func (n *nearCache) drop(key string) {
	if n == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.writesOf(key).Add(1)
	if c := n.copyOf(key); c != nil {
		n.remove(c)
	}
}

// dropAll is drop for all keys that have a prefix.
func (n *nearCache) dropAll(prefix string) {
	if n == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range n.writes {
		n.writes[i].Add(1)
	}
	for c := n.sorted.from(prefix); c != nil && strings.HasPrefix(c.entry.Key, prefix); c = n.sorted.from(prefix) {
		n.remove(c)
	}
}

// review frees the memory of expired copies, and returns the keys whose copies have been read since its last call.
func (n *nearCache) review(now time.Duration) (used []string) {
	for use := n.used.Swap(nil); use != nil; {
		below := use.below
		use.below = nil
		use.isStacked.Store(false)
		used, use = append(used, use.key), below
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.trim(n.room()/nearShare, now)
	return used
}
