package shard_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

// BenchmarkWatchAll writes distinct keys with 64 callers, and reports the CPU time of all members for one write. The watchers are at the
// members in turn. What they add to the first result is the cost of a change that reaches them.
func BenchmarkWatchAll(b *testing.B) {
	for _, c := range []struct{ watchers, others int }{{0, 0}, {1, 0}, {3, 0}, {30, 0}, {0, 1000}} {
		b.Run(fmt.Sprintf("watchers=%d/other-prefixes=%d", c.watchers, c.others), func(b *testing.B) {
			maps := benchMaps(b, shard.Options[string]{})
			ctx, cancel := context.WithCancel(b.Context())
			var current, reached, running sync.WaitGroup
			defer running.Wait()
			defer cancel()
			watch := func(i int, prefix string) {
				current.Add(1)
				running.Go(func() {
					written := 0
					for change, err := range maps[i%len(maps)].WatchAll(ctx, prefix) {
						switch {
						case err != nil:
							panic(err) // the benchmark would wait forever
						case change.Kind == shard.Current:
							current.Done()
						case written == b.N-1:
							reached.Done()
						default:
							written++
						}
					}
				})
			}
			reached.Add(c.watchers)
			for i := range c.watchers {
				watch(i, "hot/")
			}
			for i := range c.others {
				watch(i, fmt.Sprint("cold/", i, "/"))
			}
			current.Wait()
			b.ResetTimer()
			before := cpuTime(b)
			spread(b, maps, 64, b.N, func(m *shard.Map[string], i int) error { return m.Put(ctx, "hot/"+strconv.Itoa(i), benchValue) })
			reached.Wait()
			after := cpuTime(b)
			b.StopTimer()
			b.ReportMetric(float64((after-before).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}

// cpuTime returns the CPU time of the process.
func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
