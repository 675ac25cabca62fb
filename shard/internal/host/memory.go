package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/memlimit"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// The maps of a node share one allowance, which is what fits into the process's cgroup. Those that have no MaxBytes also share half of
// the process's memory limit. No map has a part reserved, so an empty one takes nothing from the others. Caches give way: a map that
// cannot evict may take all that the others of its kind have left, the caches that have a MaxBytes divide the rest, and the other caches
// divide what remains then.
//
// GOMEMLIMIT does not lower the allowance. Nothing is killed at that limit, and a program may have set it below a MaxBytes on purpose.

const (
	// defaultBytes is the most that one map without a MaxBytes takes.
	defaultBytes = 1 << 30
	// baseBytes is what the allowance leaves to a process beside its maps. An agent in a small cluster needs nearly that much.
	baseBytes = 64 << 20
	// allowanceSteps is in how many steps the limit of a cache follows the other maps. Each step costs a message to all members.
	allowanceSteps = 64
	// rereadAfter is how long a map trusts the limit of the process. That of a container can change while it runs.
	rereadAfter = time.Minute
)

// allowance is the memory for the maps of one node.
type allowance struct {
	cgroupLimit, processLimit atomic.Int64
	hosts                     atomic.Pointer[[]*Host] // it is replaced under the lock of allowances
}

// forAll returns the memory for all maps together. A full map adds up to 1.4 times its bytes to the process, so they get two thirds of
// what the base leaves. In a cgroup of less than 256 MiB that would be little or nothing, and they get half of it.
func (a *allowance) forAll() int64 {
	limit := a.cgroupLimit.Load()
	beyondBase := limit - baseBytes
	return max(limit/2, beyondBase-beyondBase/3)
}

// forDefaults returns the memory for the maps that have no MaxBytes. It is at most [allowance.forAll].
func (a *allowance) forDefaults() int64 { return a.processLimit.Load() / 2 }

// allowances has the allowance of each node of this process that holds a map.
var allowances = struct {
	sync.Mutex
	byNode map[*hearsay.Node]*allowance
}{byNode: map[*hearsay.Node]*allowance{}}

// memory is the part of a host that counts and limits the memory of its copies.
type memory struct {
	bytes      atomic.Int64
	ownedBytes atomic.Int64 // of a cache: the part of the bytes that is in this member's own shards
	allowance  *allowance
	evicts     atomic.Bool // all members have opened the map as a cache

	// Only the goroutine that keeps the status uses the following fields.
	limitRead    time.Time // when the limit of the process last was
	limitLowered time.Time // when the limit in the status last was
}

// joinAllowance has a map use the allowance of its node, until ctx ends.
func (h *Host) joinAllowance(ctx context.Context) {
	h.evicts.Store(h.cfg.Cache)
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
	h.allowance.cgroupLimit.Store(cmp.Or(h.cfg.CgroupLimit, memlimit.OfCgroup()))
	h.allowance.processLimit.Store(cmp.Or(h.cfg.ProcessLimit, memlimit.OfProcess()))
	h.limitRead = time.Now()
}

// usage is the memory that some maps take of an allowance.
type usage struct {
	kept      int64 // by those that cannot evict
	evictable int64 // by the caches
	caches    int64 // their number
}

func (u usage) total() int64 { return u.kept + u.evictable }

// shareOf returns what one more cache may take of the room for caches. It may use what the others do not, and can always claim an equal share.
func (u usage) shareOf(room int64) int64 { return max(room-u.evictable, room/(u.caches+1)) }

// usageBeside returns the usage of all maps but one: of those that have a MaxBytes, and of the others.
func (a *allowance) usageBeside(own *Host) (sized, defaults usage) {
	for _, h := range *a.hosts.Load() {
		u := &defaults
		if h.isSized() {
			u = &sized
		}
		switch {
		case h == own:
		case h.evicts.Load():
			u.evictable += h.bytes.Load()
			u.caches++
		default:
			u.kept += h.bytes.Load()
		}
	}
	return sized, defaults
}

func (h *Host) isSized() bool { return h.cfg.MaxBytes > 0 }

// ownLimit returns the memory that the copies may take in a process that has plenty.
func (h *Host) ownLimit() int64 { return cmp.Or(h.cfg.MaxBytes, defaultBytes) }

// room returns the memory that the copies may take at present. It is 0 or less if other maps have used up the allowance.
func (h *Host) room() int64 {
	a, evicts := h.allowance, h.evicts.Load()
	sized, defaults := a.usageBeside(h)
	most := min(h.ownLimit(), a.forAll())
	room, rivals := a.forAll()-sized.kept-defaults.kept, sized
	if !h.isSized() {
		if evicts {
			room -= sized.evictable
		}
		most = min(most, a.forDefaults())
		room, rivals = min(room, a.forDefaults()-defaults.kept), defaults
	}
	if !evicts {
		return min(room, most)
	}
	room = rivals.shareOf(room)
	if room >= most {
		return most
	}
	step := max(1, most/allowanceSteps)
	return room / step * step
}

// limitCause says why some room is less than the map's own limit. It is "" if it is not.
func (h *Host) limitCause(room int64) string {
	if room >= h.ownLimit() {
		return ""
	}
	a := h.allowance
	sized, _ := a.usageBeside(h)
	hasWholeHalf := !h.isSized() && a.forAll()-sized.total() >= a.forDefaults()
	if hasWholeHalf {
		return "the maps without a limit of their own share half of the process's memory limit of " + plaintext.Size(a.processLimit.Load())
	}
	return fmt.Sprintf("all maps together get %s of the process's memory limit of %s", plaintext.Size(a.forAll()), plaintext.Size(a.cgroupLimit.Load()))
}

// ConnectedRoom returns the memory limit of a map at a member that holds nothing of it.
func (cfg Config) ConnectedRoom() int64 {
	if cfg.MaxBytes > 0 {
		return cfg.MaxBytes
	}
	return min(cmp.Or(cfg.ProcessLimit, memlimit.OfProcess())/2, defaultBytes)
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
	a := h.allowance
	sized, defaults := a.usageBeside(h)
	hasUsedUpHalf := !h.isSized() && hasReached(bytes+defaults.total(), a.forDefaults())
	if hasUsedUpHalf || hasReached(bytes+sized.total()+defaults.total(), a.forAll()) {
		for _, sharer := range *a.hosts.Load() {
			sharer.hurry()
		}
	}
}

// reviewLimit tells the other members if the limit of a cache has changed, since the owners of its shards evict for it.
func (h *Host) reviewLimit() {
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
