package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// An agent makes little garbage, so it collects twice as often as Go does by default. That saves an eighth
// of the memory with 3,000 services. But a small heap then has room for only some hundred requests, and
// under load collections would take a third of the CPU time. So the room grows while they follow each
// other within gcPause, up to gcRoomMax bytes, and returns to the minimum when they are gcRare apart.
// A collection of a heap that grows, as in a join, frees little, so such a heap gets the room that Go gives it.
// Room that has not been filled within gcRest is taken back by a collection, or an idle agent would fill it after
// each burst. A large heap then gets less than the minimum.
const (
	gcPercentRest = 20
	gcPercentMin  = 50
	gcPercentGrow = 100
	gcPercentMax  = 400
	gcRoomMax     = 16 << 20
	gcPause       = 300 * time.Millisecond
	gcRare        = time.Second
	gcRest        = 10 * time.Second
)

// paceCollector sets GOGC, and sets it again after each collection.
func paceCollector(percent int) {
	debug.SetGCPercent(percent)
	watchCollector(percent)
}

// watchCollector uses an object that nothing refers to: the next collection runs its cleanup.
func watchCollector(percent int) {
	since, before := time.Now(), liveHeap()
	resting := time.AfterFunc(gcRest, func() {
		if hasSpareRoom(percent, before) {
			debug.FreeOSMemory()
		}
	})
	runtime.AddCleanup(new(*byte), func(since time.Time) {
		resting.Stop()
		live := liveHeap()
		next := min(nextPercent(percent, time.Since(since), before, live), usefulPercent(live, readMetric("/gc/scan/heap:bytes")))
		if next != percent {
			paceCollector(next)
		} else {
			watchCollector(percent)
		}
	}, since)
}

// hasSpareRoom reports whether GOGC is higher than a heap at rest needs.
func hasSpareRoom(percent int, live uint64) bool {
	return nextPercent(percent, gcRest, live, live) < percent
}

func liveHeap() uint64 { return readMetric("/gc/heap/live:bytes") }

func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// usefulPercent returns the GOGC above which more room saves little. A collection costs as much as the bytes that it
// scans for pointers. Large values have none, so a store of them needs no room in proportion to its size.
func usefulPercent(live, scanned uint64) int {
	room := max(gcRoomMax, 2*scanned)
	return max(gcPercentRest, int(min(100*room/max(live, 1), gcPercentMax)))
}

// nextPercent returns GOGC after a collection that came some time after the last one. That had left
// before bytes, and this one live.
func nextPercent(percent int, after time.Duration, before, live uint64) int {
	least := gcPercentMin
	switch {
	case after < gcRest && live > before+before/8:
		least = gcPercentGrow
	case after < gcPause:
		percent *= 2
	case after >= gcRest && live > 2*gcRoomMax:
		return gcPercentRest
	case after > gcRare:
		return gcPercentMin
	}
	return max(least, min(percent, gcPercentMax, int(100*gcRoomMax/max(live, 1))))
}
