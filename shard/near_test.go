package shard_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard"
)

const nearLatency = 10 * time.Millisecond

// withNear runs a test on a cache of two members, with a key that node 1 owns.
func withNear(t *testing.T, opts shard.Options[string], test func(t *testing.T, f *fleet, key string)) {
	opts.Cache, opts.Copies = true, 1
	withCluster(t, hearsaytest.Options{Nodes: 2, Latency: nearLatency}, opts, func(t *testing.T, f *fleet) { test(t, f, f.keyAt(1)) })
}

func TestNearCopyLastsForItsTimeFromTheStartOfTheRead(t *testing.T) {
	withNear(t, shard.Options[string]{NearTTL: 10 * time.Second}, func(t *testing.T, f *fleet, key string) {
		f.expect(0, key, "")
		f.put(1, key, "first")
		took := elapsed(func() { f.expect(0, key, "first") })
		f.put(1, key, "second")
		synctest.Sleep(10*time.Second - took - time.Millisecond)
		f.expect(0, key, "first")
		if all, err := f.at(0).GetAll(t.Context(), []string{key}); all[key] != "first" {
			t.Errorf("GetAll returns %v and %v", all, err)
		}
		synctest.Sleep(time.Millisecond)
		if all, err := f.at(0).GetAll(t.Context(), []string{key}); all[key] != "second" {
			t.Errorf("GetAll returns %v and %v", all, err)
		}
		f.put(1, key, "third")
		f.expect(0, key, "second")
		if e, err := f.at(0).Entry(t.Context(), key); e.Value != "third" {
			t.Errorf("Entry returns %+v and %v", e, err)
		}
		_ = f.at(0).Close(t.Context())
		_, _, err := f.at(0).Get(t.Context(), key)
		wantError(t, err, shard.ErrClosed, false)
	})
}

func TestNearCopyEndsWithItsKey(t *testing.T) {
	withNear(t, shard.Options[string]{NearTTL: shard.Forever, TTL: time.Second}, func(t *testing.T, f *fleet, key string) {
		f.put(1, key, "brief")
		f.expect(0, key, "brief")
		synctest.Sleep(time.Second - 2*nearLatency)
		f.expect(0, key, "")
	})
}

func TestOwnWritesDropNearCopies(t *testing.T) {
	withNear(t, shard.Options[string]{NearTTL: time.Hour}, func(t *testing.T, f *fleet, key string) {
		ctx, m := t.Context(), f.at(0)
		var backup bytes.Buffer
		f.put(0, key, "old w")
		if err := m.Backup(ctx, &backup); err != nil {
			t.Fatal(err)
		}
		var version shard.Version
		for name, c := range map[string]struct {
			want  string
			write func(context.Context) error
		}{
			"Put":       {"old w", func(ctx context.Context) error { return m.Put(ctx, key, "old w") }},
			"PutIf":     {"old w", func(ctx context.Context) error { _, err := m.PutIf(ctx, key, "old w", version); return err }},
			"PutAll":    {"old w", func(ctx context.Context) error { return m.PutAll(ctx, maps.All(map[string]string{key: "old w"})) }},
			"Restore":   {"old w", func(ctx context.Context) error { return m.Restore(ctx, bytes.NewReader(backup.Bytes())) }},
			"Update":    {"old w", func(ctx context.Context) error { _, err := m.Update(ctx, key, adding("w")); return err }},
			"operation": {"old w", func(ctx context.Context) error { _, err := f.adder(0).Call(ctx, key, "w"); return err }},
			"Delete":    {"", func(ctx context.Context) error { return m.Delete(ctx, key) }},
			"DeleteIf":  {"", func(ctx context.Context) error { return m.DeleteIf(ctx, key, version) }},
			"DeleteAll": {"", func(ctx context.Context) error { _, err := m.DeleteAll(ctx, key); return err }},
			"Clear":     {"", m.Clear},
		} {
			// The write has time for some round trips and a half, so it also ends uncertainly while its last message is answered.
			for _, limit := range []time.Duration{3 * nearLatency / 2, 7 * nearLatency / 2, time.Minute} {
				f.put(0, key, "old")
				e, _ := m.Entry(ctx, key)
				version = e.Version
				f.expect(0, key, "old")
				limited, cancel := context.WithTimeout(ctx, limit)
				err := c.write(limited)
				cancel()
				got, _, _ := m.Get(ctx, key)
				if e, _ = m.Entry(ctx, key); got != e.Value || (err == nil && got != c.want) {
					t.Errorf("after %s has returned %v, Get returns %q, and the owner has %q", name, err, got, e.Value)
				}
			}
		}
	})
}

func TestReadThatAWriteOvertakesKeepsNoNearCopy(t *testing.T) {
	withNear(t, shard.Options[string]{NearTTL: time.Hour, Load: newSource("old", time.Second).load}, func(t *testing.T, f *fleet, key string) {
		time.AfterFunc(time.Second/2, func() { f.put(0, key, "new") })
		f.expect(0, key, "old")
		f.expect(0, key, "new")
	})
}

func TestNearCopiesOfAConnectedMemberFitItsMemory(t *testing.T) {
	withNear(t, shard.Options[string]{}, func(t *testing.T, f *fleet, _ string) {
		const maxBytes, size, keys = 1 << 20, 4 << 10, 50
		m := f.connect(shard.Options[string]{Cache: true, NearTTL: time.Hour, MaxBytes: maxBytes})
		f.fill(keys, strings.Repeat("v", size))
		for k := range keys {
			_, _ = getWithin(time.Second, m, fmt.Sprint(k))
		}
		f.fill(keys, "new")
		kept := 0
		for k := range keys {
			if got, _ := getWithin(time.Second, m, fmt.Sprint(keys-1-k)); len(got) == size {
				kept++
			}
		}
		if kept*size > maxBytes/16 || kept*size < maxBytes/32 {
			t.Errorf("the member repeats %d bytes", kept*size)
		}
	})
}

func TestNearReadsKeepTheirKeyInTheCache(t *testing.T) {
	withNear(t, shard.Options[string]{NearTTL: time.Hour, MaxBytes: 200 << 10}, func(t *testing.T, f *fleet, key string) {
		value := strings.Repeat("v", 1000)
		f.put(1, key, value)
		for round := range 40 {
			f.expect(0, key, value)
			together(numbers(30), func(k int) { f.put(1, fmt.Sprint(round, "/", k), value) })
			synctest.Sleep(2 * time.Second)
		}
		if s := f.at(1).Stats(); s.Evictions < uint64(s.Keys) || !slices.Contains(slices.Collect(f.at(1).Keys()), key) {
			t.Errorf("the owner lacks the key, or was never full: %+v", s)
		}
	})
}

func TestNearReadAllocatesNothing(t *testing.T) {
	withNear(t, shard.Options[string]{NearTTL: time.Hour}, func(t *testing.T, f *fleet, key string) {
		f.put(0, key, "v")
		ctx, m := t.Context(), f.at(0)
		if n := testing.AllocsPerRun(1000, func() { _, _, _ = m.Get(ctx, key) }); n > 0 {
			t.Errorf("%v allocations", n)
		}
	})
}

func TestNearTTLNeedsACache(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		for _, opts := range []shard.Options[string]{{Merge: union, NearTTL: time.Second}, {Cache: true, NearTTL: -1}} {
			_, err := shard.Open(t.Context(), f.Node(0), "other", opts)
			wantError(t, err, shard.ErrOptions, false)
			_, err = shard.Connect(t.Context(), f.Node(0), "m", opts)
			wantError(t, err, shard.ErrOptions, false)
		}
		mistaken := f.connect(shard.Options[string]{Cache: true, NearTTL: time.Hour})
		for _, value := range []string{"first", "second"} {
			f.put(0, "k", value)
			if got, err := getWithin(time.Second, mistaken, "k"); got != value {
				t.Errorf("a read of a store gives %q and %v, want %q", got, err, value)
			}
		}
	})
}

func BenchmarkNearGet(b *testing.B) {
	maps := benchMaps(b, shard.Options[string]{Cache: true, NearTTL: time.Hour})
	fillMaps(b, maps, *benchKeys)
	spread(b, maps, 64, len(maps)**benchKeys, func(m *shard.Map[string], i int) error {
		return benchGet(b.Context(), m, strconv.Itoa(i/len(maps)))
	})
	timeCall(b, "Get", maps, benchGet)
}
