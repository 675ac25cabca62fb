package shard_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// Nodes that restart without their peers are ready after this time.
const loneStart = 40 * time.Second

// expectUnavailable checks that a key is unavailable, and that the error names whom it waits for.
func (f *fleet) expectUnavailable(i int, key string, awaited ...int) {
	f.t.Helper()
	value, _, err := f.at(i).Get(f.t.Context(), key)
	if !errors.Is(err, shard.ErrUnavailable) {
		f.t.Fatalf("%s at n%d is %q, %v; want it unavailable", key, i, value, err)
	}
	for _, other := range awaited {
		if !strings.Contains(err.Error(), fmt.Sprintf(`"n%d"`, other)) {
			f.t.Errorf("%v does not name n%d", err, other)
		}
	}
}

func (f *fleet) stop(nodes ...int) {
	f.t.Helper()
	for _, i := range nodes {
		if err := f.Stop(i); err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *fleet) retire(at int, nodes ...int) {
	f.t.Helper()
	for _, i := range nodes {
		if err := f.Node(at).Retire(f.t.Context(), fmt.Sprint("n", i)); err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *fleet) wantNoLoss() {
	f.t.Helper()
	if f.lost() > 0 || len(f.closeErrs) > 0 {
		f.t.Errorf("%d shards count as lost, and Close has returned %v", f.lost(), f.closeErrs)
	}
}

func TestWriteSurvivesAPowerCutOfAllWithOneHostGone(t *testing.T) {
	testsize.Medium(t)
	for gone := range 3 {
		withDisks(t, 3, shard.Options[string]{TTL: time.Hour}, func(t *testing.T, f *fleet) {
			f.fill(20, "old")
			f.remove(0, "19")
			f.fill(19, "new")
			f.cutPower(0, 1, 2)
			back := slices.Delete([]int{0, 1, 2}, gone, gone+1)
			f.start(back[0])
			time.Sleep(loneStart)
			f.expectUnavailable(back[0], "0", back[1], gone)
			wantError(t, f.at(back[0]).Put(t.Context(), "0", "alone"), shard.ErrUnavailable, false)
			f.start(back[1])
			f.settle()
			f.expectFilled(19, "new")
			f.expect(back[0], "19", "")
			f.wantNoLoss()
			time.Sleep(time.Hour)
			f.expect(back[0], "0", "")
		})
	}
}

func TestMemberOfAPairWaitsForTheOtherUntilThatIsRetired(t *testing.T) {
	withDisks(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		f.cutPower(0, 1)
		f.start(0)
		time.Sleep(loneStart)
		f.expectUnavailable(0, "k", 1)
		if awaited := f.at(0).Stats().Awaited; !slices.Equal(awaited, []string{"n1"}) {
			t.Errorf("Awaited = %q", awaited)
		}
		f.retire(0, 1)
		f.expect(0, "k", "v")
		f.wantLoss()
	})
}

func TestMembersWaitForTheOneThatStoppedLast(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "old")
		f.stop(0, 1)
		f.put(2, "k", "new")
		f.stop(2)
		f.start(0, 1)
		time.Sleep(loneStart)
		f.expectUnavailable(0, "k", 2)
		f.stop(0, 1)
		f.start(2)
		time.Sleep(loneStart)
		f.expect(2, "k", "new")
		f.wantNoLoss()
	})
}

// Most holders of a shard are back, but the third has gone on with other members.
func TestHoldersThatCrashedFirstServeNothingOutdated(t *testing.T) {
	withDisks(t, 5, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "old")
		first := f.homes("k")[:2]
		for _, i := range first {
			f.cutPower(i)
			f.settle()
		}
		rest := f.Running()
		f.put(rest[0], "k", "new")
		f.cutPower(rest...)
		f.start(first...)
		time.Sleep(loneStart)
		f.expectUnavailable(first[0], "k", rest...)
		f.start(rest...)
		f.settle()
		f.expect(first[0], "k", "new")
	})
}

func TestShardIsServedWhenAllItsHoldersAreBack(t *testing.T) {
	testsize.Medium(t)
	withDisks(t, 6, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		homes := f.homes("k")
		f.cutPower(f.Running()...)
		f.start(homes...)
		time.Sleep(loneStart)
		f.expect(homes[0], "k", "v")
	})
}

func TestMemberWithANewDiskDoesNotTakeTheMapForNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Disks: true})
		first, err := shard.Open(t.Context(), c.Node(0), "m", fewShards(0))
		if err == nil {
			err = first.Put(t.Context(), "k", "v")
		}
		time.Sleep(2 * time.Second)
		if err := errors.Join(err, c.Restart(0)); err != nil { // it is now slow to open the map
			t.Fatal(err)
		}
		second, err := shard.Open(t.Context(), c.Node(c.Add()), "m", fewShards(0))
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = second.Get(t.Context(), "k")
		wantError(t, err, shard.ErrUnavailable, false)

		if err := shard.Remove(c.Node(0), "m"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if _, found, err := second.Get(t.Context(), "k"); found || err != nil || second.Stats().Lost == 0 {
			t.Errorf("after Remove, Get = %t, %v, and Lost is %d", found, err, second.Stats().Lost)
		}
		if left, err := os.ReadDir(filepath.Join(c.Dir(0), "maps")); len(left) > 0 || err != nil {
			t.Errorf("Remove has left %v, %v", left, err)
		}
		wantError(t, shard.Remove(c.Node(2), "m"), shard.ErrOptions, false)
	})
}

func TestHolderThatStopsRightAfterTheFirstWriteIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Disks: true})
		first, err := shard.Open(t.Context(), c.Node(0), "m", fewShards(0))
		if err == nil {
			err = errors.Join(first.Put(t.Context(), "k", "v"), c.Restart(0))
		}
		if err != nil {
			t.Fatal(err)
		}
		second, err := shard.Open(t.Context(), c.Node(1), "m", fewShards(0))
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = second.Get(t.Context(), "k")
		wantError(t, err, shard.ErrUnavailable, false)
	})
}

func TestAbsentHolderIsGivenUp(t *testing.T) {
	testsize.Medium(t)
	for name, end := range map[string]func(f *fleet){
		"back without its files": func(f *fleet) {
			f.disk(1).replace(snapshottest.NewDisk(1))
			f.start(1)
		},
		"replaced":  func(f *fleet) { f.Add() },
		"forgotten": func(*fleet) { time.Sleep(10 * time.Minute) },
		"retired, and not by Bootstrap": func(f *fleet) {
			if err := f.Node(0).Bootstrap(f.t.Context()); err != nil {
				f.t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			f.expectUnavailable(0, "k", 1)
			f.retire(0, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := hearsaytest.Options{Nodes: 2, Disks: true, Config: func(i int, cfg *hearsay.Config) {
				cfg.Timing = hearsay.LAN().Timing
				cfg.Name, cfg.Timing.ForgetDeadAfter = fmt.Sprint("n", min(i, 1)), 10*time.Minute
			}}
			withCluster(t, cluster, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				f.put(0, "k", "v")
				f.stop(0, 1)
				f.start(0)
				time.Sleep(loneStart)
				f.expectUnavailable(0, "k", 1)
				end(f)
				time.Sleep(5 * time.Second)
				f.expect(0, "k", "v")
				f.wantLoss()
			})
		})
	}
}

func TestRestartKeepsPlacesAndWritesOnlyTheDifferences(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 6, Disks: true, Config: zoned(3)}, func(int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union}, 32)
		})
		f.settle()
		const keys, size = 200, 10_000
		value := strings.Repeat("v", size)
		f.fill(keys, value)
		written := func() (n int) {
			for i := range 6 {
				n += f.disk(i).bytesWritten()
			}
			return n
		}
		time.Sleep(time.Second)
		before := written()
		for i := range 6 {
			f.stop(i)
			f.put((i+1)%6, fmt.Sprint("new", i), "v")
			f.remove((i+1)%6, fmt.Sprint(keys-1-i))
			f.start(i)
			f.settle()
		}
		if more := written() - before; more > keys*size/10 {
			t.Errorf("a rolling restart has written %d bytes, for %d bytes of values", more, keys*size)
		}
		if f.copies() != 3*keys {
			t.Errorf("%d keys have %d copies", keys, f.copies())
		}
		f.expectFilled(keys-6, value)
		f.wantNoLoss()
	})
}

func TestThirdCopyIsRestoredWhenARestEnds(t *testing.T) {
	testsize.Medium(t)
	for name, end := range map[string]func(f *fleet){
		"five minutes": func(*fleet) { time.Sleep(time.Minute + 10*time.Second) },
		"retired":      func(f *fleet) { f.retire(2, 0); time.Sleep(3 * time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			withDisks(t, 5, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				f.fill(50, "v")
				held := f.at(0).Stats().Keys
				f.stop(0)
				time.Sleep(4 * time.Minute)
				if f.copies() != 150-held {
					t.Errorf("%d copies are running after the stop of a member that had %d of 150", f.copies(), held)
				}
				end(f)
				if f.settle(); f.copies() != 150 {
					t.Errorf("50 keys have %d copies", f.copies())
				}
			})
		})
	}
}

func TestStopLeavesTwoRunningCopiesInTwoZones(t *testing.T) {
	withCluster(t, hearsaytest.Options{Nodes: 6, Disks: true, Config: zoned(2)}, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(30, "v")
		f.stop(0, 1, 2)
		for k := range 30 {
			homes := f.homes(fmt.Sprint(k))
			if !slices.Contains(homes, 4) || len(homes) < 2 { // n4 is the last of its zone
				t.Errorf("key %d is at %v", k, homes)
			}
		}
		f.cutPower(3, 5)
		f.Await("n4 to go on alone", func() bool { return len(f.at(4).Locate("0")) == 1 })
		f.expectFilled(30, "v")
	})
}

func TestStopReportsKeysForWhichTheOthersHaveNoRoom(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		value := strings.Repeat("v", 1000)
		f := newFleet(t, hearsaytest.Options{Nodes: 4, Disks: true}, func(i int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union, Copies: 2, MaxBytes: []int64{0, 0, 0, 1}[i]}, 32)
		})
		f.settle()
		var keys []string
		for k := range 100 { // n3 is full with its first key
			if f.at(0).Put(t.Context(), fmt.Sprint(k), value) == nil {
				keys = append(keys, fmt.Sprint(k))
			}
		}
		time.Sleep(time.Second)
		f.stop(0, 1, 2)
		wantError(t, errors.Join(f.closeErrs...), shard.ErrLastCopy, false)
		if now := f.at(3).Stats(); now.Keys > len(keys)/2 || now.Unavailable == 0 { // it takes only what it must own while others run
			t.Errorf("of %d keys, the full member has %+v", len(keys), now)
		}
		f.start(0, 1, 2)
		f.settle()
		for _, key := range keys {
			f.expect(3, key, value)
		}
	})
}

func TestBadDiskCostsOneCopy(t *testing.T) {
	testsize.Medium(t)
	for _, c := range []struct{ nodes, copies int }{{2, 3}, {3, 3}, {3, 2}} {
		for name, spoil := range map[string]func(*disk){"full": (*disk).fill, "hung": (*disk).hang} {
			t.Run(fmt.Sprint(name, c), func(t *testing.T) {
				withDisks(t, c.nodes, shard.Options[string]{Copies: c.copies}, func(t *testing.T, f *fleet) {
					spoil(f.disk(0))
					if took := elapsed(func() { f.fill(20, "v") }); took > 3*time.Second {
						t.Errorf("the writes have taken %v", took)
					}
					if time.Sleep(2 * time.Second); f.at(0).Stats().DiskProblem == "" {
						t.Error("the member reports no problem")
					}
					f.disk(0).mend()
					time.Sleep(10 * time.Second)
					f.settle()
					if problem := f.at(0).Stats().DiskProblem; problem != "" {
						t.Errorf("the mended disk has the problem %q", problem)
					}
					f.cutPower(f.Running()...)
					f.disk(1).replace(snapshottest.NewDisk(1)) // so that only the mended disk has some keys
					f.start([]int{0, 1, 2}[:c.nodes]...)
					time.Sleep(loneStart)
					f.expectFilled(20, "v")
				})
			})
		}
	}
}

func TestWriteFailsAsUncertainWithoutTwoDisks(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "idle", "v")
		f.disk(0).fill()
		f.disk(1).fill()
		for k := range 8 {
			err := f.at(2).Put(t.Context(), fmt.Sprint(k), "v")
			wantError(t, err, hearsay.ErrDiskDegraded, true)
			if !strings.Contains(err.Error(), `"n0"`) {
				t.Errorf("%v does not name the disk", err)
			}
		}
		f.expect(2, "idle", "v")
		f.expect(2, "0", "v")
		f.disk(0).mend()
		time.Sleep(2 * time.Second)
		f.put(2, "0", "w")
	})
}

func TestDamagedCopyDeletesNothingAndIsRepaired(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "a value with a flaw")
		f.fill(30, "v")
		f.stopAll()
		f.disk(0).flip("a value with a flaw", rand.New(rand.NewPCG(1, 1)))
		f.start(0, 1)
		time.Sleep(loneStart)
		f.start(2)
		f.settle()
		f.expect(0, "k", "a value with a flaw")
		if f.copies() != 3*31 {
			t.Errorf("31 keys have %d copies", f.copies())
		}
		f.wantNoLoss()
	})
}

func TestOnlyMemberLosesOnlyTheDamagedRecord(t *testing.T) {
	withDisks(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "a value with a flaw")
		f.fill(30, "v")
		f.stop(0)
		f.disk(0).flip("a value with a flaw", rand.New(rand.NewPCG(1, 1)))
		f.start(0)
		f.settle()
		f.expectFilled(30, "v")
		f.wantLoss()
		lost := f.lost()
		time.Sleep(time.Second)
		f.stop(0)
		f.start(0)
		f.settle()
		if f.expectFilled(30, "v"); f.lost() != lost {
			t.Error("the next run has found the damage again")
		}
	})
}

func TestOldDiskBringsNoDeletedKeyBack(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(10, "old")
		time.Sleep(time.Second)
		var old *snapshottest.Disk
		f.disk(0).edit(func(d *disk) { old = d.files.Copy(1) })
		f.fill(9, "new")
		f.remove(0, "9")
		f.stopAll()
		f.disk(0).replace(old)
		f.start(0, 1, 2)
		f.settle()
		f.expectFilled(9, "new")
		f.expect(0, "9", "")
	})
}

func TestFilesFromBeforeARunInMemoryAreSetAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1, Disks: true})
		for run, inMemory := range []bool{false, true, false} {
			m, err := shard.Open(t.Context(), c.Node(0), "a/Map", shard.Options[string]{Merge: union, InMemory: inMemory})
			if err != nil {
				t.Fatal(err)
			}
			if _, found, err := m.Get(t.Context(), "k"); found || err != nil {
				t.Errorf("run %d finds the key: %t, %v", run, found, err)
			}
			if lost := m.Stats().Lost; run == 1 && lost == 0 {
				t.Error("no loss is counted")
			}
			err = errors.Join(m.Put(t.Context(), "k", "v"), m.Close(t.Context()))
			if errors.Is(err, shard.ErrLastCopy) != inMemory {
				t.Errorf("run %d ends with %v", run, err)
			}
		}
		aside, _ := filepath.Glob(filepath.Join(c.Dir(0), "maps", "a_map-*.aside-*", "snapshot-*"))
		if len(aside) == 0 {
			t.Fatal("no file was set aside")
		}
		if info, err := os.Stat(aside[0]); err != nil || (info.Mode().Perm()&0o077 != 0 && os.PathSeparator == '/') {
			t.Errorf("the file has %v, %v", info, err)
		}
	})
}

func TestMapThatIsFoundEmptyCountsItsLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		for run := range 2 {
			m, err := shard.Open(t.Context(), c.Node(0), "m", fewShards(0))
			if err == nil {
				err = m.Put(t.Context(), "k", "v")
			}
			if lost := m.Stats().Lost; err != nil || (lost > 0) != (run > 0) {
				t.Fatalf("run %d has lost %d shards, %v", run, lost, err)
			}
			for i := range 3 { // nobody opens the map after the restart
				time.Sleep(2 * time.Second)
				_ = c.Restart(i) // the first reports the last copy
			}
		}
	})
}

func TestCloseBesideAHungDiskErasesNothing(t *testing.T) {
	withDisks(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		f.stop(1)
		f.fill(20, "w")
		f.start(1)
		f.disk(1).hang() // the copies that it fetches are given up, and are to be written whole later
		time.Sleep(loneStart)
		f.cutPower(0)
		_ = f.Stop(1) // it reports its disk
		f.disk(1).mend()
		time.Sleep(time.Minute)
		f.start(1)
		if keys := f.at(1).Stats().Keys; keys != 20 {
			t.Errorf("the disk has %d of 20 keys", keys)
		}
	})
}

func TestOwnerAcknowledgesNothingAloneBesideAFullMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 3, Disks: true}, func(i int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union, Copies: 2, MaxBytes: []int64{0, 0, 1}[i]}, 32)
		})
		f.settle()
		filler, key := f.keyAt(2), f.keyAt(0, 1)
		f.put(0, key, "v")
		f.put(0, filler, "v")
		time.Sleep(time.Second)
		f.stop(1)
		wantError(t, f.at(0).Put(t.Context(), key, "w"), shard.ErrFull, false)
		f.start(1)
		f.settle()
		f.put(0, key, "w")
	})
}
