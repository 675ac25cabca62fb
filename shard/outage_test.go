package shard_test

import (
	"context"
	"fmt"
	"iter"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard"
)

// trackKey is [track] for the watch of a single key.
func trackKey(t *testing.T, m *shard.Map[string], key string) *tracker {
	return track(t, func(ctx context.Context, key string) iter.Seq2[shard.Change[string], error] {
		return func(yield func(shard.Change[string], error) bool) {
			m.Watch(ctx, key)(func(e shard.Entry[string], err error) bool {
				return yield(shard.Change[string]{Kind: shard.Written, Entry: e}, err)
			})
		}
	}, key)
}

func TestWatchesReportWithinSecondsThatMostMembersHaveCrashed(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		key, m := f.keyAt(1), f.at(0)
		f.put(0, key, "v")
		all, one, own := track(t, m.WatchAll, ""), trackKey(t, m, key), track(t, m.WatchOwn, "")
		all.expect("written "+key+" v", "current")
		one.expect("written " + key + " v")
		own.expect("current")

		together([]int{1, 2}, f.Crash)
		synctest.Sleep(8 * time.Second)
		all.expectError(shard.ErrUnavailable, false)
		one.expectError(shard.ErrUnavailable, false)
		late := trackKey(t, m, key)
		late.expectError(shard.ErrUnavailable, false)
		own.expect()
		for f.Node(0).Stats().Alive > 1 { // only then do their keys become its own
			synctest.Sleep(time.Second)
		}
		synctest.Sleep(9 * time.Second)
		own.expectError(shard.ErrUnavailable, false)

		synctest.Sleep(2 * time.Minute)
		together([]int{1, 2}, func(i int) { f.Start(i) })
		f.settle()
		all.expect()
		one.expect("written " + key + " v")
		late.expect("written " + key + " v")
	})
}

func TestWatchesReportNoOutageThatHealsWithinSeconds(t *testing.T) {
	faults := map[string]func(*fleet){
		"crash":       func(f *fleet) { f.Crash(1) },
		"silent host": func(f *fleet) { f.Partition([]int{1}) },
		"rolling restart": func(f *fleet) {
			for _, i := range []int{1, 2} {
				f.stop(i)
				f.Start(i)
				f.settle()
			}
		},
	}
	for name, fault := range faults {
		for _, latency := range []time.Duration{0, 150 * time.Millisecond} {
			t.Run(fmt.Sprint(name, " ", latency), func(t *testing.T) {
				withCluster(t, hearsaytest.Options{Nodes: 3, Disks: true, Latency: latency}, shard.Options[string]{}, func(t *testing.T, f *fleet) {
					m := f.at(0)
					trackers := []*tracker{track(t, m.WatchAll, ""), trackKey(t, m, f.keyAt(1)), track(t, m.WatchOwn, "")}
					synctest.Sleep(5 * time.Second)
					fault(f)
					synctest.Sleep(30 * time.Second)
					for i, r := range trackers {
						if _, errs := r.take(); errs != nil {
							t.Errorf("watch %d yields %v", i, errs)
						}
					}
				})
			})
		}
	}
}
