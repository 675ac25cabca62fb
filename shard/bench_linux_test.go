package shard_test

import (
	"flag"
	"fmt"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard"
)

var benchCache = flag.Int64("bench-cache", 128, "the MaxBytes of a full cache, in MiB")

// usage returns the CPU time of the process in milliseconds, and the peak of its resident memory in bytes.
func usage(b *testing.B) (millis, peak float64) {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e6, float64(u.Maxrss) * 1024
}

// reportCPU runs the loop of a benchmark, and reports the CPU time of all members for one turn.
func reportCPU(b *testing.B, turn func(i int)) {
	before, _ := usage(b)
	for i := 0; b.Loop(); i++ {
		turn(i)
	}
	after, _ := usage(b)
	b.ReportMetric((after-before)/float64(b.N), "cpu-ms/op")
}

// BenchmarkNarrowListing lists the ten keys of one user.
func BenchmarkNarrowListing(b *testing.B) {
	maps := benchMaps(b, shard.Options[string]{})
	spread(b, maps, 64, *benchKeys, func(m *shard.Map[string], i int) error {
		return m.Put(b.Context(), fmt.Sprintf("user/%d/%d", i/10, i%10), benchValue)
	})
	reportCPU(b, func(i int) {
		n := 0
		for _, err := range maps[i%len(maps)].All(b.Context(), fmt.Sprintf("user/%d/", i*7919%(*benchKeys/10))) {
			if err == nil {
				n++
			}
		}
		if n != 10 {
			b.Fatalf("the listing has %d keys", n)
		}
	})
}

// BenchmarkFullCache writes three times as much as a cache holds, and then times garbage collections. It also reports the growth of
// the process over MaxBytes, for which it must be the only benchmark that runs.
func BenchmarkFullCache(b *testing.B) {
	for _, size := range []int{10, 100, 1000, 100_000} {
		b.Run(fmt.Sprint("value=", size), func(b *testing.B) {
			limit, value := *benchCache<<20, strings.Repeat("x", size)
			maps := benchMaps(b, shard.Options[string]{Cache: true, MaxBytes: limit})
			_, before := usage(b)
			spread(b, maps, 1, int(3*limit)/(size+60), func(m *shard.Map[string], i int) error {
				return m.Put(b.Context(), fmt.Sprint("page/", i), value[:size-i%(size/2)])
			})
			_, after := usage(b)
			reportCPU(b, func(int) { runtime.GC() })
			b.ReportMetric((after-before)/float64(int64(len(maps))*limit), "growth/limit")
		})
	}
}
