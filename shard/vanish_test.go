package shard_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard"
)

// writePastThird writes the key "k" while its third holder is cut off, too briefly to be suspected. It returns the three holders.
func (f *fleet) writePastThird() (both []int, third int) {
	homes := f.homes("k")
	f.Partition(homes[2:])
	f.put(homes[0], "k", "v")
	return homes[:2], homes[2]
}

func (f *fleet) hasProblem(code string) bool {
	return slices.ContainsFunc(f.Running(), func(i int) bool { return slices.Contains(f.at(i).Stats().Problems, code) })
}

func TestKeysAreUnavailableWhenTheirOwnerAndAFollowerHaveCrashed(t *testing.T) {
	for _, members := range []int{3, 5} {
		for _, back := range []int{0, 1} {
			t.Run(fmt.Sprint(members, " members, holder ", back, " returns"), func(t *testing.T) {
				withDisks(t, members, shard.Options[string]{}, func(t *testing.T, f *fleet) {
					both, third := f.writePastThird()
					f.cutPower(both...)
					f.Heal()
					for began := time.Now(); time.Since(began) < 2*time.Minute; time.Sleep(time.Second) {
						if value, _, err := f.at(third).Get(t.Context(), "k"); !errors.Is(err, shard.ErrUnavailable) {
							t.Fatalf("after %v, the key is %q, %v", time.Since(began), value, err)
						}
					}
					f.expectUnavailable(third, "k", both...)
					f.start(both[back])
					f.settle()
					f.expect(third, "k", "v")
					f.wantNoLoss()
				})
			})
		}
	}
}

func TestALossIsAProblemUntilTheKeysAreBack(t *testing.T) {
	withDisks(t, 5, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		both, third := f.writePastThird()
		f.cutPower(both...)
		f.Heal()
		time.Sleep(time.Minute)
		synctest.Wait()
		f.retire(third, both...)
		f.settle()
		if f.lost() == 0 || !f.hasProblem("map-keys-lost") {
			t.Errorf("%d shards count as lost", f.lost())
		}
		f.start(both...)
		f.settle()
		f.expect(third, "k", "v")
		f.Await("the problem has ended", func() bool { return !f.hasProblem("map-keys-lost") })
	})
}

func TestASurvivorGoesOnBesideSilentHoldersAndSaysSo(t *testing.T) {
	for _, members := range []int{3, 5} {
		withDisks(t, members, shard.Options[string]{}, func(t *testing.T, f *fleet) {
			both, third := f.writePastThird()
			f.Partition(both)
			if took := elapsed(func() { f.expect(third, "k", "") }); took > 15*time.Second {
				t.Errorf("among %d members, the survivor serves after %v", members, took)
			}
			time.Sleep(time.Minute)
			if !f.hasProblem("map-may-lack-writes") {
				t.Errorf("among %d members, nobody reports the doubt", members)
			}
			f.Heal()
			f.settle()
			f.expect(third, "k", "v")
			if f.hasProblem("map-may-lack-writes") {
				t.Errorf("among %d members, the doubt outlasts the partition", members)
			}
		})
	}
}

func TestRetiringSilentHoldersOneByOneCountsTheLoss(t *testing.T) {
	withDisks(t, 5, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		both, third := f.writePastThird()
		f.Partition(both)
		for _, i := range both {
			time.Sleep(time.Minute)
			if !f.hasProblem("map-may-lack-writes") {
				t.Errorf("nobody reports the doubt before n%d is retired", i)
			}
			f.retire(third, i)
		}
		time.Sleep(time.Minute)
		if problems := f.at(f.ownerAt(third, "k")).Stats().Problems; !slices.Contains(problems, "map-keys-lost") {
			t.Errorf("the key's owner has the problems %q", problems)
		}
	})
}

// ownerAt returns the node that one member takes for the owner of a key.
func (f *fleet) ownerAt(i int, key string) int {
	owner := f.at(i).Locate(key)[0]
	running := f.Running()
	return running[slices.IndexFunc(running, func(other int) bool { return f.Node(other).Self().ID == owner })]
}

func TestAHolderInAnotherZoneServesWhenAZoneHasCrashed(t *testing.T) {
	withCluster(t, hearsaytest.Options{Nodes: 4, Disks: true, Config: zoned(2)}, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(40, "v")
		f.cutPower(0, 2)
		f.settle()
		f.expectFilled(40, "v")
		f.wantNoLoss()
	})
}
