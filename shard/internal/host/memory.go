package host

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// The maps of a node that have no MaxBytes share one allowance, which is half of the process's memory limit. None of them has a part
// reserved, so an empty map takes nothing from the others. Caches give way: a map that cannot evict may take all that the others of its
// kind have left, and the caches divide the rest.

const (
	// defaultBytes is the most that one map without a MaxBytes takes.
	defaultBytes = 1 << 30
	// allowanceSteps is in how many steps the limit of a cache follows the other maps. Each step costs a message to all members.
	allowanceSteps = 64
	// rereadAfter is how long a map trusts the limit of the process. That of a container can change while it runs.
	rereadAfter = time.Minute
)

// allowance is the memory for the maps of one node that have no MaxBytes.
type allowance struct {
	bytes atomic.Int64
	hosts atomic.Pointer[[]*Host] // it is replaced under the lock of allowances
}

// allowances has the allowance of each node of this process that uses one.
var allowances = struct {
	sync.Mutex
	byNode map[*hearsay.Node]*allowance
}{byNode: map[*hearsay.Node]*allowance{}}

// memory is the part of a host that counts and limits the memory of its copies.
type memory struct {
	bytes      atomic.Int64
	ownedBytes atomic.Int64 // of a cache: the part of the bytes that is in this member's own shards
	allowance  *allowance   // nil if the map has a MaxBytes
	evicts     atomic.Bool  // all members have opened the map as a cache

	// Only the goroutine that keeps the status uses the following fields.
	limitRead    time.Time // when the limit of the process last was
	limitLowered time.Time // when the limit in the status last was
}

// joinAllowance has a map without a MaxBytes use the allowance of its node, until ctx ends.
func (h *Host) joinAllowance(ctx context.Context) {
	h.evicts.Store(h.cfg.Cache)
	if h.cfg.MaxBytes > 0 {
		return
	}
	allowances.Lock()
	defer allowances.Unlock()
	a := allowances.byNode[h.node]
	if a == nil {
		a = new(allowance)
		a.hosts.Store(new([]*Host))
		allowances.byNode[h.node] = a
	}
	h.allowance = a
	h.readProcessLimit()
	a.hosts.Store(new(append(slices.Clone(*a.hosts.Load()), h)))
	context.AfterFunc(ctx, h.leaveAllowance)
}

func (h *Host) leaveAllowance() {
	allowances.Lock()
	defer allowances.Unlock()
	others := slices.DeleteFunc(slices.Clone(*h.allowance.hosts.Load()), func(other *Host) bool { return other == h })
	h.allowance.hosts.Store(&others)
	if len(others) == 0 {
		delete(allowances.byNode, h.node)
	}
}

func (h *Host) readProcessLimit() {
	h.allowance.bytes.Store(h.cfg.ProcessLimit() / 2)
	h.limitRead = time.Now()
}

// usage is the memory that some maps take of an allowance.
type usage struct {
	kept      int64 // by those that cannot evict
	evictable int64 // by the caches
	caches    int64 // their number
}

// usageBeside returns the usage of all maps but one.
func (a *allowance) usageBeside(own *Host) (u usage) {
	for _, h := range *a.hosts.Load() {
		switch {
		case h == own:
		case h.evicts.Load():
			u.evictable += h.bytes.Load()
			u.caches++
		default:
			u.kept += h.bytes.Load()
		}
	}
	return u
}

// room returns the memory that the copies may take at present. It is 0 or less if other maps have used up the allowance.
func (h *Host) room() int64 {
	if h.allowance == nil {
		return h.cfg.MaxBytes
	}
	all, others := h.allowance.bytes.Load(), h.allowance.usageBeside(h)
	room := all - others.kept
	if h.evicts.Load() { // a cache may use what the others do not, and can always claim an equal share
		room = max(room-others.evictable, room/(others.caches+1))
		step := max(1, all/allowanceSteps)
		if room < min(all, defaultBytes) {
			room = room / step * step
		}
	}
	return min(room, defaultBytes)
}

// ConnectedRoom returns the memory limit of a map at a member that holds nothing of it.
func (cfg Config) ConnectedRoom() int64 {
	if cfg.MaxBytes > 0 {
		return cfg.MaxBytes
	}
	return min(cfg.ProcessLimit()/2, defaultBytes)
}

// maxBytes is the room as operators and other members see it, for whom 0 would mean that there is no limit.
func (h *Host) maxBytes() int64 { return max(1, h.room()) }

// isAtLimit reports whether the copies take all the memory that they may.
func (h *Host) isAtLimit() bool { return h.bytes.Load() >= h.room() }

// noteGrowth counts a change in the size of the copies. If that reaches a limit, the maps that it concerns review their statuses at once.
func (h *Host) noteGrowth(growth int64) {
	bytes := h.bytes.Add(growth)
	if growth <= 0 {
		return
	}
	hasReached := func(bytes, limit int64) bool { return bytes >= limit && bytes-growth < limit }
	if hasReached(bytes, h.room()) {
		h.hurry()
	}
	if a := h.allowance; a != nil {
		others := a.usageBeside(h)
		if hasReached(bytes+others.kept+others.evictable, a.bytes.Load()) {
			for _, sharer := range *a.hosts.Load() {
				sharer.hurry()
			}
		}
	}
}

// reviewLimit tells the other members if the limit of a cache has changed, since the owners of its shards evict for it.
func (h *Host) reviewLimit() {
	if h.allowance == nil {
		return
	}
	if time.Since(h.limitRead) >= rereadAfter {
		h.readProcessLimit()
	}
	limit, announced := h.maxBytes(), h.view.Load().Self.MaxBytes
	isLower := limit < announced
	isHigher := limit > announced && time.Since(h.limitLowered) >= calmAfter
	if !h.cfg.Cache || (!isLower && !isHigher) {
		return
	}
	if isLower {
		h.limitLowered = time.Now()
	}
	h.roster.Amend(func(self *place.Status) bool {
		self.MaxBytes = limit
		return true
	})
	h.evict()
}
