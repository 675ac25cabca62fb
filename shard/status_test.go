package shard_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/shard"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

func TestOtherNodesReadStatusesAsMembersWriteThem(t *testing.T) {
	ours := []place.Phase{place.Waiting, place.Greeting, place.Copying, place.Serving, place.Draining, place.Leaving, place.Gone}
	theirs := []sharding.Phase{sharding.Waiting, sharding.Greeting, sharding.Copying, sharding.Serving, sharding.Draining, sharding.Leaving, sharding.Gone}
	if !slices.EqualFunc(ours, theirs, func(a place.Phase, b sharding.Phase) bool { return uint8(a) == uint8(b) }) {
		t.Error("package sharding has other phases")
	}
}

func TestCallsAreCountedAtTheCallerAndReadsAtTheOwner(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		key := f.keyAt(1)
		front, err := shard.Connect(t.Context(), f.Node(0), "m", shard.WithShards(shard.Options[string]{}, 8))
		if err != nil {
			t.Fatal(err)
		}
		f.expect(0, key, "")
		f.put(0, key, "a")
		f.expect(0, key, "a")
		_, _, errGet := front.Get(t.Context(), key)
		_, errOp := f.adder(0).Call(t.Context(), key, "b")
		isFirst := true
		_, errUpdate := f.at(0).Update(t.Context(), key, func(old string, _ bool) (string, error) {
			if isFirst {
				isFirst = false
				f.put(2, key, "between")
			}
			return old, nil
		})
		if err := errors.Join(errGet, errOp, errUpdate); err != nil {
			t.Fatal(err)
		}
		f.remove(0, key)
		late, cancel := context.WithTimeout(t.Context(), time.Microsecond)
		defer cancel()
		wantError(t, f.at(0).Delete(late, key), context.DeadlineExceeded, true)
		wantError(t, f.at(0).Put(t.Context(), strings.Repeat("k", shard.KeyMax+1), ""), shard.ErrTooLarge, false)

		all := f.Node(0).Stats().Shards
		if len(all) != 1 || all[0].Calls[0].Latency.Sum < 3*2*time.Millisecond {
			t.Fatalf("the node has %+v", all)
		}
		for i := range all[0].Calls {
			all[0].Calls[i].Latency = hearsay.Durations{}
		}
		want := []hearsay.ShardCallStats{
			{Call: "get", Succeeded: 3},
			{Call: "put", Succeeded: 1, Other: 1},
			{Call: "delete", Succeeded: 1, TimedOut: 1},
			{Call: "update", Succeeded: 1},
			{Call: "op", Succeeded: 1},
		}
		if !slices.Equal(all[0].Calls, want) {
			t.Errorf("the calls are %+v", all[0].Calls)
		}
		if owner := f.at(1).Stats(); owner.Hits != 2 || owner.Misses != 1 || owner.Conflicts != 1 || owner.Served < 9 {
			t.Errorf("the owner has %+v", owner)
		}
	})
}

func TestAFailingDiskIsPublishedUntilItWorksAgain(t *testing.T) {
	for name, fail := range map[string]func(*disk){"full": (*disk).fill, "hung": (*disk).hang} {
		t.Run(name, func(t *testing.T) {
			withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				published := func() string { return string(f.Node(0).MetaOf(f.Node(2).Self().ID)[fault.Key]) }
				fail(f.disk(2))
				f.fill(8, "v")
				f.Await("the problem is published", func() bool { return strings.Contains(published(), "map-disk-failing c ") })
				if got := f.at(2).Stats().Problems; !slices.Equal(got, []string{"map-disk-failing"}) {
					t.Errorf("the member has the problems %q", got)
				}
				f.disk(2).mend()
				f.Await("the problem has ended", func() bool { return published() == "" })
			})
		})
	}
}
