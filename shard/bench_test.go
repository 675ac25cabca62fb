package shard_test

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/shard"
)

// The benchmarks run three members in one process, on loopback and with encryption. Values have 100 bytes by default.

var benchValue = strings.Repeat("x", 100)

const benchKeys = 10_000

func benchMaps(b *testing.B) (maps []*shard.Map[string]) {
	var seeds []string
	for i := range 3 {
		cfg := hearsay.LAN()
		cfg.Name, cfg.Bind, cfg.Seeds = fmt.Sprint("n", i), "127.0.0.1:0", seeds
		cfg.Ring, cfg.Logger = seal.DevRing("bench"), slog.New(slog.DiscardHandler)
		node, err := hearsay.Start(b.Context(), cfg)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = node.Close() })
		m, err := shard.Open(b.Context(), node, "m", shard.Options[string]{Merge: shard.Later[string]})
		if err != nil {
			b.Fatal(err)
		}
		if err := m.WaitSettled(b.Context()); err != nil {
			b.Fatal(err)
		}
		maps, seeds = append(maps, m), []string{node.Self().Addr.String()}
	}
	return maps
}

// spread makes n calls from some goroutines, at all members in turn.
func spread(b *testing.B, maps []*shard.Map[string], callers, n int, call func(m *shard.Map[string], i int) error) {
	var next atomic.Int64
	var calling sync.WaitGroup
	errs := make([]error, callers)
	for c := range callers {
		calling.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && errs[c] == nil; i = int(next.Add(1)) - 1 {
				errs[c] = call(maps[i%len(maps)], i)
			}
		})
	}
	calling.Wait()
	if err := errors.Join(errs...); err != nil {
		b.Fatal(err)
	}
}

func fillMaps(b *testing.B, maps []*shard.Map[string], keys int) {
	spread(b, maps, 64, keys, func(m *shard.Map[string], i int) error { return m.Put(b.Context(), strconv.Itoa(i), benchValue) })
}

func benchCall(b *testing.B, call func(m *shard.Map[string], key string) error) {
	maps := benchMaps(b)
	fillMaps(b, maps, benchKeys)
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			b.ReportAllocs()
			spread(b, maps, callers, b.N, func(m *shard.Map[string], i int) error { return call(m, strconv.Itoa(i%benchKeys)) })
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "calls/s")
		})
	}
}

func BenchmarkPut(b *testing.B) {
	benchCall(b, func(m *shard.Map[string], key string) error { return m.Put(b.Context(), key, benchValue) })
}

func BenchmarkGet(b *testing.B) {
	benchCall(b, func(m *shard.Map[string], key string) error {
		_, _, err := m.Get(b.Context(), key)
		return err
	})
}

func BenchmarkUpdate(b *testing.B) {
	benchCall(b, func(m *shard.Map[string], key string) error {
		_, err := m.Update(b.Context(), key, func(value string, _ bool) (string, error) { return value, nil })
		return err
	})
}

// BenchmarkLargeValues writes a value and reads it at another member, with 16 callers.
func BenchmarkLargeValues(b *testing.B) {
	maps := benchMaps(b)
	for _, size := range []int{5_000, 50_000} {
		b.Run(strconv.Itoa(size), func(b *testing.B) {
			b.ReportAllocs()
			value := strings.Repeat("x", size)
			spread(b, maps, 16, b.N, func(m *shard.Map[string], i int) error {
				key := strconv.Itoa(i % 100)
				errPut := m.Put(b.Context(), key, value)
				_, _, errGet := maps[(i+1)%len(maps)].Get(b.Context(), key)
				return errors.Join(errPut, errGet)
			})
		})
	}
}

// BenchmarkMemory reports the heap for one copy of a key, and what Stats counts for it.
func BenchmarkMemory(b *testing.B) {
	const keys = 100_000
	maps := benchMaps(b)
	before := heapInUse()
	for b.Loop() {
		fillMaps(b, maps, keys)
	}
	for _, m := range maps {
		for m.Stats().Keys < keys { // third copies follow a moment later
			runtime.Gosched()
		}
	}
	b.ReportMetric((heapInUse()-before)/(3*keys), "heap-B/copy")
	b.ReportMetric(float64(maps[0].Stats().Bytes)/keys, "counted-B/copy")
}

func heapInUse() float64 {
	runtime.GC()
	runtime.GC() // the second empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
