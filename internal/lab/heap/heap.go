// Package heap measures the memory that tests and benchmarks use.
package heap

import "runtime"

// Held returns how many bytes of the heap are in use, after a garbage collection.
func Held() uint64 {
	runtime.GC()
	runtime.GC() // frees what the first one left in pools and to finalizers
	return stats().HeapAlloc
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
