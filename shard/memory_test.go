package shard_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/shard"
)

// allowance is half of the memory limit that the processes of these tests have.
const allowance = 256 << 10

// openLimited opens a map on all nodes, and returns it at the first.
func openLimited(t *testing.T, c *hearsaytest.Cluster, name string, opts shard.Options[string], processLimit int64) (first *shard.Map[string]) {
	t.Helper()
	opts.Merge = shard.Later[string]
	for _, i := range c.Running() {
		m, err := shard.Open(t.Context(), c.Node(i), name, shard.WithProcessLimit(shard.WithShards(opts, 8), processLimit))
		if err != nil {
			t.Fatal(err)
		}
		if first == nil {
			first = m
		}
	}
	time.Sleep(5 * time.Second)
	return first
}

// offerBytes writes about a number of bytes, and returns the first error.
func offerBytes(t *testing.T, m *shard.Map[string], bytes int) (err error) {
	for k := 0; k < bytes/2000 && err == nil; k++ {
		err = m.Put(t.Context(), fmt.Sprint(k), strings.Repeat("v", 1950))
	}
	time.Sleep(2 * time.Second)
	return err
}

func wantShare(t *testing.T, m *shard.Map[string], percent int64) {
	t.Helper()
	if s := m.Stats(); s.Bytes*100/allowance < percent-6 || s.Bytes*100/allowance > percent+3 {
		t.Fatalf("%s takes %d %% of the allowance, want %d %%", s.Name, s.Bytes*100/allowance, percent)
	}
}

func TestMapsWithoutALimitShareHalfOfTheProcessAndCachesGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		open := func(name string, opts shard.Options[string]) *shard.Map[string] {
			return openLimited(t, c, name, opts, 2*allowance)
		}
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(offerBytes(t, open("own limit", shard.Options[string]{MaxBytes: 4 * allowance}), 2*allowance))

		pages := open("pages", shard.Options[string]{Cache: true})
		must(offerBytes(t, pages, 2*allowance))
		images := open("images", shard.Options[string]{Cache: true})
		wantShare(t, pages, 100)
		must(offerBytes(t, images, 2*allowance))
		wantShare(t, pages, 50)
		wantShare(t, images, 50)

		carts := open("carts", shard.Options[string]{})
		must(offerBytes(t, carts, allowance*3/4))
		users := open("users", shard.Options[string]{})
		must(carts.Put(t.Context(), "one more", "v"))
		wantShare(t, pages, 12)
		wantError(t, offerBytes(t, users, allowance), shard.ErrFull, false)
		wantShare(t, users, 25)
		wantShare(t, pages, 0)
		wantError(t, carts.Put(t.Context(), "too many", "v"), shard.ErrFull, false)
		must(pages.Put(t.Context(), "evicted at once", "v"))

		for k := range allowance * 3 / 4 / 2000 {
			must(carts.Delete(t.Context(), fmt.Sprint(k)))
		}
		time.Sleep(10 * time.Second)
		must(offerBytes(t, pages, 2*allowance))
		wantShare(t, pages, 75)
	})
}

func TestAMapThatHasMoreThanItsAllowanceLoadsAllOfItAndIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1, Disks: true})
		m := openLimited(t, c, "m", shard.Options[string]{}, 1<<40)
		if limit := m.Stats().MaxBytes; limit != 1<<30 {
			t.Errorf("in a large process, the limit is %d", limit)
		}
		if err := errors.Join(offerBytes(t, m, 2*allowance), m.Close(t.Context())); err != nil {
			t.Fatal(err)
		}
		m = openLimited(t, c, "m", shard.Options[string]{}, 2*allowance)
		if n, err := m.Len(t.Context()); n != 2*allowance/2000 || err != nil {
			t.Errorf("the map has %d keys, %v", n, err)
		}
		wantError(t, m.Put(t.Context(), "new", "v"), shard.ErrFull, false)
	})
}

// openContained opens a map in a cgroup whose limit leaves the allowance to all maps together.
func openContained(t *testing.T, c *hearsaytest.Cluster, name string, opts shard.Options[string]) *shard.Map[string] {
	t.Helper()
	return openLimited(t, c, name, shard.WithCgroupLimit(opts, 2*allowance), 2*allowance)
}

func TestAllMapsTogetherFitTheCgroupAndCachesGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		fill := func(name string, opts shard.Options[string], bytes int) *shard.Map[string] {
			t.Helper()
			m := openContained(t, c, name, opts)
			if err := offerBytes(t, m, bytes); err != nil {
				t.Fatal(err)
			}
			return m
		}
		spare := fill("spare", shard.Options[string]{Cache: true}, 2*allowance)
		images := fill("images", shard.Options[string]{Cache: true, MaxBytes: allowance * 3 / 4}, 2*allowance)
		wantShare(t, images, 75)
		wantShare(t, spare, 25)

		pages := fill("pages", shard.Options[string]{Cache: true, MaxBytes: 2 * allowance}, 2*allowance)
		wantShare(t, pages, 50)
		wantShare(t, images, 50)

		carts := fill("carts", shard.Options[string]{}, allowance/2)
		wantShare(t, pages, 25)
		wantShare(t, images, 25)

		users := openContained(t, c, "users", shard.Options[string]{MaxBytes: allowance})
		wantError(t, offerBytes(t, users, allowance), shard.ErrFull, false)
		wantShare(t, users, 50)
		wantShare(t, pages, 0)
		wantShare(t, spare, 0)
		wantError(t, carts.Put(t.Context(), "too many", "v"), shard.ErrFull, false)
		for _, status := range door.Inside.MapStatuses(c.Node(0)) {
			if !strings.Contains(status.LimitCause, "all maps together get 256 KiB of the process's memory limit of 512 KiB") {
				t.Errorf("the status does not name the limit of the process: %+v", status)
			}
		}

		if err := errors.Join(carts.Clear(t.Context()), users.Clear(t.Context())); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if limit := users.Stats().MaxBytes; limit < allowance*9/10 {
			t.Errorf("after the other map was cleared, the limit is %d", limit)
		}
	})
}

func TestAMapGetsItsMaxBytesInACgroupOfTheRecommendedSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1})
		for _, size := range []struct{ cgroup, maxBytes, want int64 }{
			{cgroup: 64 << 20, maxBytes: 60 << 20, want: 32 << 20},
			{cgroup: 128 << 20, maxBytes: 120 << 20, want: 64 << 20},
			{cgroup: 1264 << 20, maxBytes: 800 << 20, want: 800 << 20},
			{cgroup: 1264 << 20, maxBytes: 1200 << 20, want: 800 << 20},
			{cgroup: 6208 << 20, maxBytes: 4 << 30, want: 4 << 30},
		} {
			opts := shard.WithCgroupLimit(shard.Options[string]{Cache: true, MaxBytes: size.maxBytes}, size.cgroup)
			if limit := openLimited(t, c, fmt.Sprint(size.cgroup, "-", size.maxBytes), opts, size.cgroup).Stats().MaxBytes; limit != size.want {
				t.Errorf("%+v: the limit is %d", size, limit)
			}
		}
	})
}
