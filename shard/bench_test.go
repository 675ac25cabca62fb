package shard_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/offheap"
	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/shard"
)

// The benchmarks run three members by default, in one process, on loopback and with encryption. Values have 100 bytes by default.

var benchValue = strings.Repeat("x", 100)

var (
	benchKeys    = flag.Int("bench-keys", 10_000, "how many keys the map of a benchmark has")
	benchMembers = flag.Int("bench-members", 3, "how many members it has")
	benchDisks   = flag.Bool("bench-disks", false, "whether they have data directories")
)

func benchMaps(b *testing.B, opts shard.Options[string]) (maps []*shard.Map[string]) {
	opts.Merge = shard.Later[string]
	var seeds []string
	for i := range *benchMembers {
		cfg := hearsay.LAN()
		cfg.Name, cfg.Bind, cfg.Seeds = fmt.Sprint("n", i), "127.0.0.1:0", seeds
		cfg.Ring, cfg.Logger = seal.DevRing("bench"), slog.New(slog.DiscardHandler)
		if *benchDisks {
			cfg.DataDir = b.TempDir()
		}
		node, err := hearsay.Start(b.Context(), cfg)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = node.Close() })
		m, err := shard.Open(b.Context(), node, "m", opts)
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

type benchCall func(ctx context.Context, m *shard.Map[string], key string) error

func timeCall(b *testing.B, name string, maps []*shard.Map[string], call benchCall) {
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint(name, "/callers=", callers), func(b *testing.B) {
			b.ReportAllocs()
			spread(b, maps, callers, b.N, func(m *shard.Map[string], i int) error { return call(b.Context(), m, strconv.Itoa(i*31%*benchKeys)) })
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "calls/s")
		})
	}
}

func benchGet(ctx context.Context, m *shard.Map[string], key string) error {
	_, _, err := m.Get(ctx, key)
	return err
}

func BenchmarkCalls(b *testing.B) {
	maps := benchMaps(b, shard.Options[string]{})
	fillMaps(b, maps, *benchKeys)
	touch := map[*shard.Map[string]]shard.Op[int, int]{}
	for _, m := range maps {
		touch[m] = m.Op("touch", func(e *shard.Edit[string], n int) (int, error) {
			e.Set(e.Value)
			return n, nil
		})
	}
	timeCall(b, "Put", maps, func(ctx context.Context, m *shard.Map[string], key string) error { return m.Put(ctx, key, benchValue) })
	timeCall(b, "TTL", maps, func(ctx context.Context, m *shard.Map[string], key string) error {
		return m.On(shard.Terms{TTL: time.Hour}).Put(ctx, key, benchValue)
	})
	timeCall(b, "Get", maps, benchGet)
	timeCall(b, "Update", maps, func(ctx context.Context, m *shard.Map[string], key string) error {
		_, err := m.Update(ctx, key, func(value string, _ bool) (string, error) { return value, nil })
		return err
	})
	timeCall(b, "Op", maps, func(ctx context.Context, m *shard.Map[string], key string) error {
		_, err := touch[m].Call(ctx, key, 1)
		return err
	})
	timeCall(b, "Watch", maps, func(ctx context.Context, m *shard.Map[string], key string) error {
		for _, err := range m.Watch(ctx, key) { // until the first entry
			return err
		}
		return nil
	})
	timeCall(b, "GetAllOf100", maps, func(ctx context.Context, m *shard.Map[string], key string) error {
		keys := make([]string, 100)
		for i := range keys {
			keys[i] = fmt.Sprint(i, key[:min(len(key), 2)])
		}
		_, err := m.GetAll(ctx, keys)
		return err
	})
	timeCall(b, "Len", maps, func(ctx context.Context, m *shard.Map[string], _ string) error {
		_, err := m.Len(ctx)
		return err
	})
	timeCall(b, "All", maps, func(ctx context.Context, m *shard.Map[string], _ string) error {
		for _, err := range m.All(ctx, "") {
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// BenchmarkPutAll writes new keys in scattered order.
func BenchmarkPutAll(b *testing.B) {
	maps := benchMaps(b, shard.Options[string]{})
	b.ReportAllocs()
	b.ResetTimer()
	err := maps[0].PutAll(b.Context(), func(yield func(string, string) bool) {
		for i := 0; i < b.N && yield(strconv.FormatUint(uint64(i)*0x9e3779b97f4a7c15, 36), benchValue); i++ {
		}
	})
	if err != nil {
		b.Fatal(err)
	}
}

// BenchmarkLoad reads a cache that is too small for its keys, so that most reads load one key and evict another.
func BenchmarkLoad(b *testing.B) {
	maps := benchMaps(b, shard.Options[string]{
		Cache: true, MaxBytes: int64(*benchKeys) * 20,
		Load: func(context.Context, string) (string, bool, error) { return benchValue, true, nil },
	})
	fillMaps(b, maps, *benchKeys/4)
	timeCall(b, "Get", maps, benchGet)
}

// BenchmarkLargeValues writes a value and reads it at another member, with 16 callers.
func BenchmarkLargeValues(b *testing.B) {
	maps := benchMaps(b, shard.Options[string]{})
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

// BenchmarkMemory reports the memory for one copy of a key, and what Stats counts for it.
func BenchmarkMemory(b *testing.B) {
	const keys = 100_000
	maps := benchMaps(b, shard.Options[string]{})
	before := memoryInUse()
	for b.Loop() {
		fillMaps(b, maps, keys)
	}
	for _, m := range maps {
		for m.Stats().Keys < keys { // third copies follow a moment later
			runtime.Gosched()
		}
	}
	b.ReportMetric((memoryInUse()-before)/float64(len(maps)*keys), "B/copy")
	b.ReportMetric(float64(maps[0].Stats().Bytes)/keys, "counted-B/copy")
}

func memoryInUse() float64 {
	held := int64(heap.Held())
	offheap.Trim()
	return float64(held + offheap.Bytes())
}
