package shard_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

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
	db := newSource("old", 0)
	withFleet(t, 5, db.cache(3), func(t *testing.T, f *fleet) {
		key := f.keyAt(0)
		f.expect(0, key, "old")
		synctest.Sleep(time.Second) // until the third copy has it
		homes := f.homes(key)
		f.Partition(homes[:2])
		db.value.Store("new")
		f.remove(homes[0], key) // before any member has noticed the partition
		together(homes[:2], f.Crash)
		synctest.Sleep(30 * time.Second)
		for _, i := range f.Running() {
			f.expect(i, key, "new")
		}
	})
}

func TestCacheKeepsItsKeysIfOneMemberIsCutOff(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{Cache: true}, func(t *testing.T, f *fleet) {
		keys := []string{f.keyAt(0), f.keyAt(1), f.keyAt(2)}
		for _, key := range keys {
			f.put(0, key, "v")
		}
		synctest.Sleep(time.Second) // until all copies have them
		for _, change := range []func(){func() { f.Partition([]int{0}) }, f.Heal} {
			change()
			synctest.Sleep(2 * time.Minute)
			for _, i := range f.Running() {
				for _, key := range keys {
					f.expect(i, key, "v")
				}
			}
		}
	})
}
