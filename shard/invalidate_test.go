package shard_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard"
)

func TestInvalidationDoesNotWaitWhileMostMembersAreDown(t *testing.T) {
	faults := map[string]func(*fleet){
		"crash": func(f *fleet) {
			together([]int{1, 2}, f.Crash)
			synctest.Sleep(2 * time.Second) // until both have refused a connection
		},
		"partition": func(f *fleet) {
			f.Partition([]int{0})
			synctest.Sleep(4 * time.Second) // until the node misses them
		},
	}
	invalidations := map[string]func(context.Context, *shard.Map[string], string) error{
		"Delete": func(ctx context.Context, m *shard.Map[string], key string) error { return m.Delete(ctx, key) },
		"DeleteAll": func(ctx context.Context, m *shard.Map[string], key string) error {
			_, err := m.DeleteAll(ctx, key)
			return err
		},
	}
	for faultName, fault := range faults {
		for name, invalidate := range invalidations {
			t.Run(faultName+" "+name, func(t *testing.T) {
				db := newSource("old", 0)
				opts := db.cache(3)
				opts.NearTTL = time.Hour
				withFleet(t, 3, opts, func(t *testing.T, f *fleet) {
					keys, m := []string{f.keyAt(0), f.keyAt(1), f.keyAt(2)}, f.at(0)
					for _, key := range keys {
						f.expect(0, key, "old")
					}
					fault(f)
					db.value.Store("new")
					for _, key := range keys {
						ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
						err := invalidate(ctx, m, key)
						cancel()
						if !errors.Is(err, shard.ErrUncertain) || errors.Is(err, context.DeadlineExceeded) {
							t.Fatalf("the invalidation returns %v", err)
						}
					}
					end := time.Now().Add(70 * time.Second)
					together(numbers(2*len(keys)), func(i int) {
						for key := keys[i/2]; time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
							var e shard.Entry[string]
							var err error
							if i%2 == 0 {
								e, err = m.Entry(t.Context(), key)
							} else {
								e.Value, err = getWithin(1300*time.Millisecond, m, key)
							}
							if e.Value != "new" {
								t.Errorf("reader %d gets %q and %v", i, e.Value, err)
								return
							}
						}
					})
					f.reunite()
					for _, key := range keys {
						for _, i := range f.Running() {
							f.expect(i, key, "new")
						}
						if err := invalidate(t.Context(), m, key); err != nil {
							t.Error(err)
						}
					}
				})
			})
		}
	}
}

func TestInvalidationOutlastsASingleCrash(t *testing.T) {
	for _, members := range []int{2, 3} {
		withFleet(t, members, shard.Options[string]{Cache: true}, func(t *testing.T, f *fleet) {
			key := f.keyAt(1)
			f.put(0, key, "old")
			f.Crash(1)
			f.remove(0, key)
			f.expect(0, key, "")
		})
	}
}

func TestInvalidationOutlastsTheMembersThatHaveAcknowledgedIt(t *testing.T) {
	for name, c := range map[string]struct {
		members  int
		restarts bool
	}{
		"two of five stay away":      {5, false},
		"two of five are restarted":  {5, true},
		"two of four are restarted":  {4, true},
		"two of three are restarted": {3, true},
	} {
		t.Run(name, func(t *testing.T) {
			db := newSource("old", 0)
			withFleet(t, c.members, db.cache(3), func(t *testing.T, f *fleet) {
				const key = "k"
				f.expect(0, key, "old")
				synctest.Sleep(time.Second) // until the third copy has it
				lost := f.homes(key)[:2]
				f.Partition(lost)
				db.value.Store("new")
				f.remove(lost[0], key) // before any member has noticed the partition
				together(lost, f.Crash)
				if c.restarts {
					synctest.Sleep(time.Minute)
					f.Heal()
					f.Start(lost[0])
					f.Start(lost[1])
					f.settle()
				} else {
					synctest.Sleep(11 * time.Minute) // until the others no longer suspect a partition
				}
				for _, i := range f.Running() {
					f.expect(i, key, "new")
				}
			})
		})
	}
}

func TestCacheKeepsItsKeysIfNoDeletionCanBeLost(t *testing.T) {
	cutOff := func(side ...int) func(*fleet) {
		return func(f *fleet) {
			f.Partition(side)
			synctest.Sleep(2 * time.Minute)
			f.Heal()
		}
	}
	for name, c := range map[string]struct {
		members, zones int
		fault          func(*fleet)
	}{
		"one member is cut off":    {3, 1, cutOff(0)},
		"two halves are separated": {4, 1, cutOff(0, 1)},
		"a small zone is cut off":  {5, 2, cutOff(1, 3)},
		"a zone crashes":           {4, 2, func(f *fleet) { together([]int{0, 2}, f.Crash) }},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := hearsaytest.Options{Nodes: c.members, Config: zoned(c.zones)}
			withCluster(t, cluster, shard.Options[string]{Cache: true}, func(_ *testing.T, f *fleet) {
				f.fill(40, "v")
				synctest.Sleep(time.Second) // until all copies have them
				c.fault(f)
				synctest.Sleep(2 * time.Minute)
				f.expectFilled(40, "v")
			})
		})
	}
}
