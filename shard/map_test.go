package shard_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
	"github.com/hearsay-gossip/hearsay/typed"
)

func TestRollingRestartKeepsAllCopiesInDifferentZones(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 5, Config: func(i int, cfg *hearsay.Config) { cfg.Zone = fmt.Sprint(i % 3) }},
			func(int) shard.Options[string] { return shard.Options[string]{Merge: union} })
		f.settle()
		f.fill(100, "v")
		for _, i := range f.Running() {
			if err := errors.Join(f.Restart(i), f.at(i).WaitSettled(t.Context())); err != nil {
				t.Fatal(err)
			}
		}
		f.settle()
		if f.copies() != 300 || len(f.closeErrs) > 0 {
			t.Errorf("100 keys have %d copies, and Close has returned %v", f.copies(), f.closeErrs)
		}
		f.expectFilled(100, "v")
		for k := range 100 {
			if h := f.homes(fmt.Sprint(k)); h[0]%3 == h[1]%3 || h[0]%3 == h[2]%3 || h[1]%3 == h[2]%3 {
				t.Errorf("key %d is at %v", k, h)
			}
		}
	})
}

func TestDeploymentsDoNotGrowVersionVectors(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		for n := range 6 {
			f.fill(30, "v")
			if err := f.Restart(n % 3); err != nil {
				t.Fatal(err)
			}
			f.settle()
		}
		if n := f.at(0).Writers(); n != 1 {
			t.Errorf("a vector has %d writers", n)
		}
	})
}

func TestPartitionMergesWritesAndKeepsDeletions(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		for _, key := range []string{"both", "one", "deleted here", "deleted there", "contested"} {
			f.put(0, key, "old")
		}
		time.Sleep(time.Second)
		f.Partition([]int{0})
		time.Sleep(30 * time.Second)
		f.put(1, "both", "first")
		f.put(0, "both", "second")
		f.put(0, "one", "new")
		f.put(0, "contested", "new")
		f.remove(1, "contested")
		f.remove(0, "deleted here")
		f.remove(1, "deleted there")
		time.Sleep(20 * time.Minute) // beyond the hold of dead members, and the life of deduplication records
		f.Heal()
		f.settle()
		for _, i := range f.Running() {
			f.expect(i, "both", "first+second")
			f.expect(i, "one", "new")
			f.expect(i, "contested", "new")
			f.expect(i, "deleted here", "")
			f.expect(i, "deleted there", "")
		}
		if _, err := f.at(2).Update(t.Context(), "both", adding("third")); err != nil {
			t.Fatal(err)
		}
		f.expect(0, "both", "first+second third")
		if f.merges() != 4 {
			t.Errorf("%d reads have merged, want 4", f.merges())
		}
	})
}

func TestPanicInMergeFailsOnlyTheRead(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{Merge: func(_, _ string) string { panic("no") }}, func(t *testing.T, f *fleet) {
		f.Partition([]int{0})
		time.Sleep(time.Minute)
		f.put(0, "k", "a")
		f.put(1, "k", "b")
		f.Heal()
		f.settle()
		for i := range 2 {
			_, _, err := f.at(i).Get(t.Context(), "k")
			wantError(t, err, typed.ErrDecode, false)
		}
		f.put(0, "k", "c")
		f.expect(1, "k", "c")
	})
}

func TestUnreachableKeyIsNotMissing(t *testing.T) {
	withFleet(t, 5, shard.Options[string]{Copies: 2}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "old")
		homes := f.homes("k")
		asker := f.others(homes...)[0]
		f.Partition(homes)
		_, _, err := f.at(asker).Get(t.Context(), "k")
		wantError(t, err, shard.ErrUnavailable, false)
		wantError(t, f.at(asker).Delete(t.Context(), "k"), shard.ErrUnavailable, false)
		wantError(t, f.at(asker).Put(t.Context(), "k", "new"), shard.ErrUnavailable, false)
		f.Heal()
		f.settle()
		f.expect(asker, "k", "old")
	})
}

func TestLossIsCountedWhenAllHoldersAreDropped(t *testing.T) {
	withFleet(t, 5, shard.Options[string]{Copies: 2}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		if f.lost() > 0 {
			t.Errorf("a new map has lost %d shards", f.lost())
		}
		for _, i := range f.homes("k") {
			f.Crash(i)
		}
		for _, i := range f.Running() {
			if err := f.at(i).WaitSettled(t.Context()); err != nil {
				t.Errorf("n%d has become unready: %v", i, err)
			}
		}
		f.settle()
		f.expect(f.Running()[0], "k", "")
		if f.lost() == 0 {
			t.Error("no loss is counted")
		}
	})
}

func TestStandInsGetKeysWhileDeadMembersAreHeld(t *testing.T) {
	withFleet(t, 6, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(40, "v")
		f.Partition([]int{0, 1})
		f.Crash(0)
		f.Crash(1)
		f.settle()
		if listed := len(f.Node(2).LiveMembers()); listed != 6 || f.copies() != 120 {
			t.Errorf("40 keys have %d copies with %d listed members", f.copies(), listed)
		}
	})
}

func TestWriteWaitsForASecondMember(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		owner := f.homes("k")[0]
		f.Partition([]int{owner})
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		wantError(t, f.at(owner).Put(ctx, "k", "v"), context.DeadlineExceeded, true)
		wantError(t, f.at(owner).Put(ctx, "k", "v"), context.DeadlineExceeded, false)

		ctx, cancel = context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		_, _, err := f.at(owner).Get(ctx, "k") // a crash would undo the value
		wantError(t, err, context.DeadlineExceeded, false)
	})
}

func TestWriteWaitsForAnotherZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 3, Config: func(i int, cfg *hearsay.Config) { cfg.Zone = fmt.Sprint(i / 2) }},
			func(int) shard.Options[string] { return shard.WithShards(shard.Options[string]{Merge: union}, 8) })
		f.settle()
		f.SetLatency(50*time.Millisecond, 2)
		for k := range 20 {
			f.put(0, fmt.Sprint(k), "v")
			if n := f.at(2).Stats().Keys; n != k+1 {
				t.Fatalf("the other zone has %d of %d acknowledged keys", n, k+1)
			}
		}
	})
}

func TestLossIsCountedByAMemberThatStartsLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		for i := range 2 {
			m, err := shard.Open(t.Context(), c.Node(i), "m", shard.WithShards(shard.Options[int]{Merge: shard.Later[int]}, 8))
			if err != nil {
				t.Fatal(err)
			}
			if err := m.WaitSettled(t.Context()); err != nil {
				t.Fatal(err)
			}
			if shards := c.Node(i).Stats().Shards; len(shards) != 1 || shards[0].Name != "m" || shards[0].Lost != uint64(8*i) {
				t.Errorf("n%d has %+v", i, shards)
			}
			time.Sleep(10 * time.Second)
			c.Crash(i)
			time.Sleep(time.Minute)
		}
	})
}

func TestMemberWarnsIfItCannotSettle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c := hearsaytest.New(t, hearsaytest.Options{Config: func(_ int, cfg *hearsay.Config) {
			cfg.Seeds, cfg.Logger = []string{"192.0.2.1:7946"}, slog.New(slog.NewTextHandler(&log, nil))
		}})
		m, err := shard.Open(t.Context(), c.Node(c.Add()), "m", shard.Options[int]{Merge: shard.Later[int]})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		wantError(t, m.WaitSettled(ctx), context.DeadlineExceeded, false)
		wantError(t, m.Put(t.Context(), "k", 1), shard.ErrUnavailable, false)
		if err := m.Close(t.Context()); err != nil {
			t.Error(err)
		}
		if shards := c.Node(0).Stats().Shards; len(shards) > 0 {
			t.Errorf("the node still counts %+v", shards)
		}
		c.Crash(0)
		if !strings.Contains(log.String(), "map does not settle") {
			t.Errorf("the log is:\n%s", &log)
		}
	})
}

func TestOpenRefusesANodeWithSmallMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1, Config: func(_ int, cfg *hearsay.Config) { cfg.MaxMessageSize = shard.ValueMax }})
		_, err := shard.Open(t.Context(), c.Node(0), "m", shard.Options[int]{Merge: shard.Later[int]})
		wantError(t, err, shard.ErrOptions, false)
	})
}

func TestKeysExpireAndFreeTheirMemory(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{TTL: time.Minute}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		time.Sleep(59 * time.Second)
		f.expectFilled(20, "v")
		f.put(0, "0", "renewed")
		time.Sleep(time.Second)
		f.expect(1, "1", "")
		time.Sleep(10 * time.Second)
		if f.copies() != 3 {
			t.Errorf("one key has %d copies", f.copies())
		}
		f.expect(1, "0", "renewed")
		time.Sleep(time.Minute)
		if stats := f.at(0).Stats(); stats.Bytes != 0 {
			t.Errorf("an empty map has %+v", stats)
		}
	})
}

func TestFullMemberRefusesOnlyGrowth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 3}, func(i int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union, MaxBytes: []int64{2000, 0, 0}[i]}, 8)
		})
		f.settle()
		keys := 0
		for ; keys < 100 && f.at(1).Put(t.Context(), fmt.Sprint(keys), "vv") == nil; keys++ {
		}
		for k := range 20 { // whoever the owner is
			wantError(t, f.at(1).Put(t.Context(), fmt.Sprint("new", k), ""), shard.ErrFull, false)
		}
		wantError(t, f.at(1).Put(t.Context(), "0", "longer"), shard.ErrFull, false)
		f.expectFilled(keys, "vv")
		f.fill(keys, "ww")
		for k := range keys / 2 {
			f.remove(2, fmt.Sprint(k))
		}
		time.Sleep(time.Second)
		f.put(1, "new", "v")
	})
}

func TestLargestValuesAreHandedOver(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		largest := strings.Repeat("x", shard.ValueMax)
		wantError(t, f.at(0).Put(t.Context(), "k", largest+"x"), shard.ErrTooLarge, false)
		wantError(t, f.at(0).Put(t.Context(), strings.Repeat("k", shard.KeyMax+1), "v"), shard.ErrTooLarge, false)
		f.fill(10, largest)
		f.Add()
		f.settle()
		if err := errors.Join(f.Stop(0), f.Stop(1), errors.Join(f.closeErrs...)); err != nil {
			t.Fatal(err)
		}
		f.expectFilled(10, largest)
		reader := f.Add()
		f.settle()
		var reading sync.WaitGroup
		for k := range 40 { // together, the values exceed an answer
			reading.Go(func() {
				if value, _, err := f.at(reader).Get(t.Context(), fmt.Sprint(k%10)); value != largest {
					t.Errorf("got %d bytes, %v", len(value), err)
				}
			})
		}
		reading.Wait()
	})
}

func TestSlowFollowerCatchesUp(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		f.SetLatency(100*time.Millisecond, homes[2])
		value := strings.Repeat("x", 100<<10)
		for n := range 30 { // more than a backlog holds
			f.put(homes[0], "k", fmt.Sprint(n, value))
		}
		f.SetLatency(time.Millisecond)
		time.Sleep(5 * time.Second)
		f.Crash(homes[0])
		f.Crash(homes[1])
		f.expect(homes[2], "k", fmt.Sprint(29, value))
	})
}

func TestUpdateWritesNothingIfTheFunctionFails(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		errOwn := errors.New("own")
		_, err := f.at(0).Update(t.Context(), "k", func(string, bool) (string, error) { return "v", errOwn })
		wantError(t, err, errOwn, false)
		f.expect(0, "k", "")
	})
}

func TestMembersThatCloseTogetherReportTheLastCopyPromptly(t *testing.T) {
	withFleet(t, 4, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		began, errs := time.Now(), make([]error, 4)
		var closing sync.WaitGroup
		for i := range errs {
			closing.Go(func() { errs[i] = f.at(i).Close(t.Context()) })
		}
		closing.Wait()
		wantError(t, errors.Join(errs...), shard.ErrLastCopy, false)
		if took := time.Since(began); took > time.Second {
			t.Errorf("closing took %v of virtual time", took)
		}
		wantError(t, f.at(0).Put(t.Context(), "k", "v"), shard.ErrClosed, false)
		wantError(t, f.at(0).WaitSettled(t.Context()), shard.ErrClosed, false)
	})
}

func TestCloseHandsOverWithTheContextOfASignal(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{Copies: 2}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := errors.Join(f.at(1).Close(ctx), f.at(2).Close(ctx)); err != nil {
			t.Fatal(err)
		}
		f.expectFilled(20, "v")
	})
}

func TestMapClosesWhenItsNodeLeaves(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		if _, err := f.Node(0).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		wantError(t, f.at(0).Put(t.Context(), "k", "v"), shard.ErrClosed, false)
	})
}

func TestOwnerClaimsAgainAfterAPause(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		owner := f.homes("k")[0]
		f.Partition([]int{owner})
		f.at(owner).PretendPause(10 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		_, _, err := f.at(owner).Get(ctx, "k")
		wantError(t, err, context.DeadlineExceeded, false)
		f.Heal()
		f.expect(owner, "k", "v")
	})
}

func TestCloseClosesWhenItsContextEnds(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
		defer cancel()
		err := f.at(0).Close(ctx)
		wantError(t, err, shard.ErrLastCopy, false)
		wantError(t, err, context.DeadlineExceeded, false)
		for k := range 20 {
			f.expect(1, fmt.Sprint(k), "v")
		}
	})
}

func TestMapReopensAmongMembersThatNeverOpenIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 4})
		opts := shard.WithShards(shard.Options[int]{Merge: shard.Later[int]}, 8)
		open := func(i int) *shard.Map[int] {
			m, err := shard.Open(t.Context(), c.Node(i), "m", opts)
			if err != nil {
				t.Fatal(err)
			}
			return m
		}
		maps := []*shard.Map[int]{open(0), open(1)}
		_, err := shard.Open(t.Context(), c.Node(0), "m", opts)
		wantError(t, err, shard.ErrOptions, false)
		for n := range 6 {
			m := maps[n%2]
			sum, err := m.Update(t.Context(), "k", func(sum int, _ bool) (int, error) { return sum + 1, nil })
			if err != nil || sum != n+1 {
				t.Fatalf("update %d gives %d, %v", n+1, sum, err)
			}
			if err := m.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			maps[n%2] = open(n % 2)
			if err := maps[n%2].WaitSettled(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if homes := maps[1].Locate("k"); len(homes) != 2 {
			t.Errorf("the key is at %v", homes)
		}
	})
}

func TestOpenRefusesWrongOptions(t *testing.T) {
	later := shard.Later[int]
	for _, opts := range []shard.Options[int]{{}, {Merge: later, Copies: 1}, {Merge: later, Copies: 17}, {Merge: later, TTL: -1}, {Merge: later, MaxBytes: -1}} {
		_, err := shard.Open(t.Context(), nil, "m", opts)
		wantError(t, err, shard.ErrOptions, false)
	}
	_, err := shard.Open(t.Context(), nil, "", shard.Options[int]{Merge: later})
	wantError(t, err, shard.ErrOptions, false)
}
