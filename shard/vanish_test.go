package shard_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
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

// expectDoubt checks that a member can take no backup, and that the error names the silent members.
func (f *fleet) expectDoubt(i int, silent ...int) {
	f.t.Helper()
	err := f.at(i).Backup(f.t.Context(), io.Discard)
	wantError(f.t, err, shard.ErrUnavailable, false)
	for _, other := range silent {
		if name := strconv.Quote(f.Node(other).Self().Name); !strings.Contains(err.Error(), name) {
			f.t.Errorf("the error does not name %s: %v", name, err)
		}
	}
}

func TestABackupFailsWhileTheMapMayLackWrites(t *testing.T) {
	testsize.Medium(t)
	restartOwner := func(f *fleet, owner int, _ []int) {
		_ = f.Stop(owner) // the silent members miss its goodbye
		f.start(owner)
	}
	crashOwner := func(f *fleet, owner int, _ []int) {
		f.cutPower(owner)
		time.Sleep(10 * time.Second)
		f.start(owner)
	}
	crashSide := func(f *fleet, _ int, side []int) {
		f.cutPower(side...)
		f.start(side...)
	}
	for name, c := range map[string]struct {
		members    int
		interlude  func(f *fleet, owner int, side []int)
		areRetired bool // otherwise the silent members return
	}{
		"a sole survivor goes on":   {3, func(*fleet, int, []int) {}, true},
		"a sole survivor restarts":  {3, restartOwner, false},
		"a sole survivor crashes":   {3, crashOwner, true},
		"one of three restarts":     {5, restartOwner, false},
		"one of three crashes":      {5, crashOwner, true},
		"all three survivors crash": {5, crashSide, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, hearsaytest.Options{Nodes: c.members, Disks: true}, func(int) shard.Options[string] {
					return shard.WithShards(shard.Options[string]{Merge: union}, 1)
				})
				f.settle()
				both, third := f.writePastThird()
				f.Partition(both)
				time.Sleep(30 * time.Second)
				f.expectDoubt(third, both...)
				c.interlude(f, f.ownerAt(third, "k"), f.others(both...))
				time.Sleep(30 * time.Second)
				if node := f.Node(third); node.Ready() != nil { // it reaches no seed
					if err := node.Bootstrap(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(40 * time.Second)
				f.expectDoubt(third, both...)
				if c.areRetired {
					f.retire(third, both...)
					f.Await("the loss is counted", func() bool { return f.lost() > 0 })
				} else {
					f.Heal()
					f.settle()
					f.expect(third, "k", "v")
					f.wantNoLoss()
				}
				if err := f.at(third).Backup(t.Context(), io.Discard); err != nil {
					t.Errorf("after the end of the doubt: %v", err)
				}
			})
		})
	}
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
