// Package heap measures the memory that tests and benchmarks use.
package heap

import (
	"runtime"
	"runtime/metrics"
)

// Held returns how many bytes of the heap are in use, after a garbage collection.
//
// A collection leaves what is in pools, and what the cleanups that it queues refer to. Such a cleanup can keep a whole node of
// an earlier test, and the end of that node can queue further ones.
func Held() uint64 {
	for range 3 {
		runtime.GC()
		awaitCleanups()
	}
	return stats().HeapAlloc
}

// awaitCleanups waits for the cleanups that are queued. It does not sleep, since they run outside any virtual time.
func awaitCleanups() {
	count := func(name string) uint64 {
		sample := []metrics.Sample{{Name: "/gc/cleanups/" + name + ":cleanups"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	for queued := count("queued"); count("executed") < queued; {
		runtime.Gosched()
	}
}

// Allocated returns how many bytes are allocated while f runs, also those that are freed again. Other
// goroutines count, too.
func Allocated(f func()) uint64 {
	before := stats().TotalAlloc
	f()
	return stats().TotalAlloc - before
}

func stats() (m runtime.MemStats) {
	runtime.ReadMemStats(&m)
	return m
}
