// Package memory fits the agent into the memory that it may use.
//
// The soft limit of the Go runtime is the one figure that counts. It comes from GOMEMLIMIT, from a program that embeds
// the agent, or from [FollowCgroup]. The garbage collector obeys it, and caches ask [CacheSize].
//
// The keys of sharded maps lie outside Go's heap, so [FollowCgroup] takes their memory off the soft limit.
//
// No limit bounds the other stored data. A restore holds the backup beside the store, and a start after a crash reads the log
// of changes beside the snapshot, so each can need twice the size of the store.
package memory

import (
	"io/fs"
	"log/slog"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/memlimit"
	"github.com/hearsay-gossip/hearsay/internal/base/offheap"
)

// Unlimited is the limit of a process that has none.
const Unlimited = memlimit.None

const (
	// ample is the soft limit from which caches have their full sizes. The largest then takes an eighth.
	ample = 512 << 20
	// reserve, and a tenth of the cgroup's limit, are for what Go does not count: the pages of the program that are
	// in use, the buffers of sockets, and the commands of checks.
	reserve = 12 << 20
	// garbageMin, and a tenth of the live heap, are the least room between two collections.
	garbageMin = 2 << 20
	// rereadAfter is how long the limit of the cgroup is trusted. It can change while the process runs.
	rereadAfter = 10 * time.Second
	// warnEvery is the least time between two warnings that memory is short.
	warnEvery = time.Hour
)

// CacheSize returns how many bytes a cache may take that has a full size where memory is ample.
func CacheSize(full int) int {
	return int(int64(full) * min(debug.SetMemoryLimit(-1), ample) / ample)
}

// exhausted is the result of [ExhaustedLimit]. It belongs to the process, as the soft limit does.
var exhausted atomic.Int64

// IsShort reports whether the last garbage collection has left more than the cgroup has room for beside the reserve.
func IsShort() bool { return ExhaustedLimit() > 0 }

// ExhaustedLimit returns the limit of the cgroup in bytes while memory is short, and otherwise 0.
func ExhaustedLimit() int64 { return exhausted.Load() }

// FollowCgroup sets the soft limit by that of the process's cgroup, now and after each garbage collection until the
// process ends. root is the root of the file system. It returns the present limit of the cgroup in bytes.
func FollowCgroup(root fs.FS, log *slog.Logger) int64 {
	return follower{cgroup: memlimit.FindCgroup(root), log: log, setsSoftLimit: true}.start()
}

// WatchCgroup is like [FollowCgroup] for a process whose operator has chosen the soft limit. It only detects that memory is short.
func WatchCgroup(root fs.FS, log *slog.Logger) {
	follower{cgroup: memlimit.FindCgroup(root), log: log}.start()
}

type follower struct {
	cgroup memlimit.Cgroup
	log    *slog.Logger
	warned time.Time
	limit  int64     // of the cgroup
	read   time.Time // when that was read

	setsSoftLimit bool
	recheck       *time.Timer // forces the next collection while memory is short
}

func (f follower) start() (limit int64) {
	f.limit, f.read = f.cgroup.Limit(), time.Now()
	f.adjust()
	return f.limit
}

func (f follower) adjust() {
	if time.Since(f.read) >= rereadAfter {
		f.limit, f.read = f.cgroup.Limit(), time.Now()
	}
	live, overhead := usage()
	maps := offheap.Bytes()
	soft := softLimit(f.limit, maps, live, overhead)
	if f.recheck != nil {
		f.recheck.Stop()
	}
	if f.limit != Unlimited && soft+maps > softLimit(f.limit, 0, 0, 0) {
		exhausted.Store(f.limit)
		// An idle process collects only every two minutes, and would report a brief peak for that long.
		f.recheck = time.AfterFunc(rereadAfter, runtime.GC)
	} else {
		exhausted.Store(0)
	}
	if IsShort() && time.Since(f.warned) >= warnEvery {
		f.warned = time.Now()
		f.log.Warn("memory is nearly used up: raise the limit of the cgroup", "limit", f.limit, "used", maps+live+overhead)
	}
	if f.setsSoftLimit {
		memlimit.SetDerived(soft)
	}
	runtime.AddCleanup(new(*byte), follower.adjust, f) // nothing refers to the object, so the next collection frees it
}

// softLimit returns the limit for the runtime. It gives way to data that does not fit: collections without a pause
// would free nothing, and would slow down an agent that can live on its reserve or with swap.
func softLimit(cgroup, maps, live, overhead int64) int64 {
	if cgroup == Unlimited {
		return Unlimited
	}
	return max(cgroup-cgroup/10-reserve-maps, overhead+live+live/10+garbageMin)
}

// usage returns the live heap, and what the runtime needs beside its objects, such as stacks.
func usage() (live, overhead int64) {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)
	overhead = int64(samples[1].Value.Uint64())
	for _, heap := range samples[2:] {
		overhead -= int64(heap.Value.Uint64())
	}
	return int64(samples[0].Value.Uint64()), overhead
}
