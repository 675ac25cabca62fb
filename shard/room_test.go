package shard_test

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/base/diskspace"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

const (
	smallDiskBytes = 16 << 20
	smallReserve   = smallDiskBytes / 4
)

// smallDisk is a node's data directory, as if it were a volume of its own.
type smallDisk struct {
	dir     string
	foreign atomic.Int64 // the bytes of other programs
}

func (d *smallDisk) space(string) diskspace.Space {
	used := d.foreign.Load()
	_ = filepath.WalkDir(d.dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil {
			if info, err := e.Info(); err == nil { // a compaction may have removed it
				used += info.Size()
			}
		}
		return nil
	})
	return diskspace.Space{Free: max(0, smallDiskBytes-used), Total: smallDiskBytes}
}

func (d *smallDisk) open(t *testing.T, c *hearsaytest.Cluster, i int, name string) *shard.Map[string] {
	t.Helper()
	opts := shard.WithSpace(shard.WithShards(shard.Options[string]{Merge: shard.Later[string]}, 8), d.space)
	m, err := shard.Open(t.Context(), c.Node(i), name, opts)
	if err == nil {
		err = m.WaitSettled(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

var page = strings.Repeat("x", 64<<10)

func TestMapsLeaveDiskSpaceToTheNode(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1, Disks: true})
		d := &smallDisk{dir: c.Dir(0)}
		maps := []*shard.Map[string]{d.open(t, c, 0, "a"), d.open(t, c, 0, "b")}
		put := func(i int) error {
			err := maps[i%2].Put(t.Context(), fmt.Sprint(i), page)
			synctest.Wait()
			if free := d.space("").Free; free < smallReserve {
				t.Fatalf("after a write of key %d, only %d bytes are free", i, free)
			}
			return err
		}
		keys := 0
		err := put(keys)
		for ; err == nil; err = put(keys) {
			keys++
		}
		if !errors.Is(err, shard.ErrFull) || keys*len(page) < smallDiskBytes/6 || keys*len(page) > smallDiskBytes/4 {
			t.Fatalf("key %d gets %v", keys, err)
		}
		if problem := maps[keys%2].Stats().DiskProblem; !strings.Contains(problem, "no room") {
			t.Errorf("the problem is %q", problem)
		}
		for i := range 2 * smallDiskBytes / len(page) { // only compactions make room for these
			if err := put(i % keys); err != nil {
				t.Fatalf("overwrite %d: %v", i, err)
			}
		}
		for i := range keys / 2 {
			if err := maps[i%2].Delete(t.Context(), fmt.Sprint(i)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		if err := put(keys); err != nil {
			t.Errorf("after deletions: %v", err)
		}
	})
}

func TestADiskThatOthersFillWarnsAndThenCostsOneCopy(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3, Disks: true})
		var d *smallDisk
		var maps []*shard.Map[string]
		for i := range 3 {
			d = &smallDisk{dir: c.Dir(i)}
			maps = append(maps, d.open(t, c, i, "m"))
		}
		keys := 0
		wantWrites := func(free int64, want error) {
			t.Helper()
			d.foreign.Store(smallDiskBytes - free)
			time.Sleep(time.Second)
			_ = maps[0].Put(t.Context(), "first", "v") // a member looks at its disk when it writes
			time.Sleep(10 * time.Second)
			for range 16 {
				keys++
				if err := maps[0].Put(t.Context(), fmt.Sprint(keys), "v"); !errors.Is(err, want) {
					t.Fatalf("with %d bytes free, a write gets %v, want %v", free, err, want)
				}
			}
		}
		wantWrites(smallReserve, nil)
		if problems := maps[2].Stats().Problems; !slices.Equal(problems, []string{"map-nearly-full"}) {
			t.Errorf("the member with the short disk has the problems %q", problems)
		}
		wantWrites(smallDiskBytes, nil)
		before := maps[2].Stats().DiskBytes
		wantWrites(smallReserve/4, nil)
		if stats := maps[2].Stats(); stats.DiskBytes > before || !strings.Contains(stats.DiskProblem, "too little free space") {
			t.Errorf("the files had %d bytes, and now the member has %+v", before, stats)
		}
		wantWrites(smallDiskBytes, nil)
		if problem := maps[2].Stats().DiskProblem; problem != "" {
			t.Error(problem)
		}
	})
}

func TestALargeDiskThatFillsUpWarnsFirstAndThenSaysWhatItLacks(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		const total = 1 << 40
		var free atomic.Int64
		free.Store(total)
		space := func(string) diskspace.Space { return diskspace.Space{Free: free.Load(), Total: total} }
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1, Disks: true})
		m, err := shard.Open(t.Context(), c.Node(0), "m", shard.WithSpace(shard.WithShards(shard.Options[string]{Merge: shard.Later[string]}, 8), space))
		if err != nil {
			t.Fatal(err)
		}
		for i, step := range []struct {
			free     int64
			err      error
			problems []string
			reason   string
		}{
			{total / 100 * 3, nil, nil, ""},
			{1200 << 20, nil, []string{"map-nearly-full"}, ""},
			{900 << 20, shard.ErrFull, []string{"map-full"}, "900 MiB are free, and the maps need 16 MiB for compactions beside 1 GiB for the node"},
			{1200 << 20, nil, []string{"map-nearly-full"}, ""},
		} {
			free.Store(step.free)
			time.Sleep(time.Second)
			_ = m.Put(t.Context(), "first", "v") // a member looks at its disk when it writes
			time.Sleep(10 * time.Second)
			err := m.Put(t.Context(), fmt.Sprint(i), "v")
			if stats := m.Stats(); !errors.Is(err, step.err) || !slices.Equal(stats.Problems, step.problems) || !strings.HasSuffix(stats.DiskProblem, step.reason) {
				t.Errorf("with %d MiB free, a write gets %v, and the problems are %q: %s", step.free>>20, err, stats.Problems, stats.DiskProblem)
			}
		}
		free.Store(total)
		c.Await("the warning has ended without a write", func() bool { return len(m.Stats().Problems) == 0 })
	})
}

func TestShortDisksRefuseNewKeysOnlyIfTooFewOthersHaveRoom(t *testing.T) {
	testsize.Medium(t)
	for _, c := range []struct {
		members, short int
		want           error
	}{{2, 1, nil}, {2, 2, shard.ErrFull}, {3, 2, shard.ErrFull}, {5, 3, nil}, {5, 4, shard.ErrFull}} {
		synctest.Test(t, func(t *testing.T) {
			cluster := hearsaytest.New(t, hearsaytest.Options{Nodes: c.members, Disks: true})
			var disks []*smallDisk
			var m *shard.Map[string]
			for i := range c.members {
				disks = append(disks, &smallDisk{dir: cluster.Dir(i)})
				m = disks[i].open(t, cluster, i, "m")
			}
			putAll := func(prefix string, want error) {
				t.Helper()
				for key := range 40 {
					if err := m.Put(t.Context(), fmt.Sprint(prefix, key), "v"); !errors.Is(err, want) {
						t.Fatalf("%+v: a write of a key that is %s gets %v", c, prefix, err)
					}
				}
			}
			putAll("old", nil)
			for _, d := range disks[:c.short] {
				d.foreign.Store(smallDiskBytes - smallReserve)
			}
			for range 2 { // a member looks at its disk when it writes
				time.Sleep(10 * time.Second)
				putAll("old", nil)
			}
			putAll("new", c.want)
		})
	}
}

func TestAWriteWaitsForTheStandInOfADiskThatHasJustRunShort(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{Copies: 2}, func(t *testing.T, f *fleet) {
		owner := f.homes("k")[0]
		f.disk(owner).edit(func(d *disk) { d.isShort = true })
		value := "v"
		for began := time.Now(); time.Since(began) < time.Second; value += "v" {
			f.put(owner, "k", value)
		}
		if homes := f.homes("k"); len(homes) != 3 {
			t.Errorf("the key is at %v, and has no stand-in", homes)
		}
	})
}
