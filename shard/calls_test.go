package shard_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// connect connects to the map from node 0, independently of that node's own share.
func (f *fleet) connect(opts shard.Options[string]) *shard.Map[string] {
	f.t.Helper()
	m, err := shard.Connect(f.t.Context(), f.Node(0), "m", shard.WithShards(opts, 8))
	if err != nil {
		f.t.Fatal(err)
	}
	return m
}

func TestEachWriteHasItsOwnTTL(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{TTL: time.Hour}, func(t *testing.T, f *fleet) {
		ctx, brief := t.Context(), f.at(0).On(shard.Terms{TTL: time.Minute})
		_, errUpdate := brief.Update(ctx, "updated", adding("v"))
		keep := f.at(0).Op("keep", func(e *shard.Edit[string], v string) (bool, error) {
			e.SetUntil(v, e.Expires)
			return true, nil
		})
		errPut := errors.Join(brief.Put(ctx, "put", "v"), brief.Put(ctx, "kept", "v"), f.at(0).Put(ctx, "default", "v"))
		_, errKept := keep.Call(ctx, "kept", "w")
		_, errForever := keep.Call(ctx, "forever", "v")
		if err := errors.Join(errUpdate, errPut, errKept, errForever); err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			after time.Duration
			keys  int
		}{{59 * time.Second, 5}, {time.Second, 2}, {time.Hour, 1}} {
			time.Sleep(c.after)
			if n, err := f.at(1).Len(ctx); n != c.keys || err != nil {
				t.Errorf("Len = %d, %v; want %d", n, err, c.keys)
			}
		}
		wantError(t, f.at(0).On(shard.Terms{TTL: -1}).Put(ctx, "k", "v"), hearsay.ErrTTL, false)
	})
}

func TestKeysDoesNotListAnExpiredKey(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{TTL: time.Millisecond}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		time.Sleep(time.Millisecond)
		if keys := slices.Collect(f.at(0).Keys()); len(keys) > 0 || f.at(0).Stats().Keys != 1 {
			t.Errorf("Keys = %q, with %+v; want none of one that has not been removed yet", keys, f.at(0).Stats())
		}
	})
}

var errRefused = errors.New("refused")

// declare declares an operation that does what its argument says, and returns where it has run.
func declare(m *shard.Map[string], where string) shard.Op[string, string] {
	return m.Op("do", func(e *shard.Edit[string], what string) (string, error) {
		e.Set(what)
		switch what {
		case "fail":
			return "", fmt.Errorf("at %s: %w", where, errRefused)
		case "panic":
			panic("broken")
		case "delete":
			e.Delete()
		case "sleep":
			time.Sleep(10 * time.Second)
		case "boast":
			return strings.Repeat("x", shard.ResultMax+1), nil
		}
		return where, nil
	}, errRefused)
}

func TestOperationRunsAtTheOwnerOrElseAtTheCaller(t *testing.T) {
	for _, where := range []string{"owner", "caller"} {
		withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
			homes := f.homes("k")
			if where == "owner" {
				declare(f.at(homes[0]), "owner")
			}
			op := declare(f.at(homes[1]), "caller")
			if got, err := op.Call(t.Context(), "k", "v"); got != where || err != nil {
				t.Errorf("Call = %q, %v; want it to run at the %s", got, err, where)
			}
			_, err := op.Call(t.Context(), "k", "fail")
			wantError(t, err, errRefused, false)
			if !strings.HasSuffix(err.Error(), "do: at "+where+": refused") {
				t.Errorf("the error is %q", err)
			}
			if _, err := op.Call(t.Context(), "k", "panic"); err == nil || !strings.Contains(err.Error(), "broken") {
				t.Errorf("a panic gives %v", err)
			}
			_, err = op.Call(t.Context(), "k", "boast")
			wantError(t, err, shard.ErrTooLarge, false)
			f.expect(0, "k", "v")
			if _, err := op.Call(t.Context(), "k", "delete"); err != nil {
				t.Error(err)
			}
			f.expect(0, "k", "")
		})
	}
}

func TestSlowOperationDelaysOnlyWritesOfItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 2}, func(int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union}, 1)
		})
		f.settle()
		f.put(0, "k", "old")
		owner := f.homes("k")[0]
		declare(f.at(owner), "owner")
		var calling sync.WaitGroup
		calling.Go(func() { _, _ = declare(f.at(1-owner), "caller").Call(t.Context(), "k", "sleep") })
		time.Sleep(time.Second)
		if took := elapsed(func() { f.put(1-owner, "other", "v"); f.expect(1-owner, "k", "old") }); took > 10*time.Millisecond {
			t.Errorf("other calls have taken %v", took)
		}
		f.put(owner, "k", "later")
		calling.Wait()
		f.expect(owner, "k", "later")
	})
}

// The owner is lost after a follower has the change, and before the caller has the result.
func TestRetriedOperationReturnsTheResultOfItsOnlyRun(t *testing.T) {
	withFleet(t, 4, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		caller := f.others(homes...)[0]
		f.SetLatency(20*time.Millisecond, caller)
		go func() {
			time.Sleep(30 * time.Millisecond)
			f.Partition(homes[:1])
			f.Crash(homes[0])
			_, _ = f.adder(homes[1]).Call(t.Context(), "k", "second")
		}()
		if got, err := f.adder(caller).Call(t.Context(), "k", "first"); got != " first" || err != nil {
			t.Errorf("Call = %q, %v", got, err)
		}
		time.Sleep(time.Second)
		f.expect(caller, "k", " first second")
	})
}

func TestWatchersShareOneCallAndReachTheLatestValue(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		f.put(homes[0], "k", "0")
		ctx, cancel := context.WithCancel(t.Context())
		var watching sync.WaitGroup
		seen := make([][]string, 100)
		for w := range seen {
			watching.Go(func() {
				for e, err := range f.at(homes[1]).Watch(ctx, "k") {
					seen[w] = append(seen[w], fmt.Sprint(e.Value, e.Found, err))
					time.Sleep(time.Duration(w%2) * time.Minute)
				}
			})
		}
		for _, value := range []string{"1", "2"} {
			time.Sleep(time.Second)
			f.put(homes[2], "k", value)
		}
		f.Crash(homes[0])
		f.settle()
		if err := f.at(homes[2]).On(shard.Terms{TTL: 5 * time.Second}).Put(ctx, "k", "3"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Minute)
		cancel()
		watching.Wait()
		quick, slow := "0true <nil>,1true <nil>,2true <nil>,3true <nil>,false <nil>", "0true <nil>,false <nil>"
		for w, got := range seen {
			if want := []string{quick, slow}[w%2]; strings.Join(got, ",") != want {
				t.Fatalf("watcher %d has seen %q, want %s", w, got, want)
			}
		}
	})
}

func TestNewWatcherBeginsWithThePresentEntry(t *testing.T) {
	withFleet(t, 4, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		far := f.others(homes...)[0]
		f.SetLatency(30*time.Millisecond, far)
		var last error
		var watching sync.WaitGroup
		watching.Go(func() {
			for _, err := range f.at(far).Watch(context.Background(), "k") {
				last = err
			}
		})
		time.Sleep(time.Second)
		f.put(homes[0], "k", "v")
		for e, err := range f.at(far).Watch(t.Context(), "k") {
			if e.Value != "v" || err != nil {
				t.Errorf("the first entry is %+v, %v", e, err)
			}
			break
		}
		f.stop(far)
		watching.Wait()
		wantError(t, last, shard.ErrClosed, false)
	})
}

func TestListingsPageThroughLargeShards(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		want := map[string]string{}
		for k := range 120 {
			key := strings.Repeat("k", k%3) + fmt.Sprint(k)
			want[key] = strings.Repeat("v", 1+k*2000)
			f.put(0, key, want[key])
		}
		m := f.connect(shard.Options[string]{})
		for _, prefix := range []string{"", "kk"} {
			got := map[string]string{}
			for e, err := range m.All(t.Context(), prefix) {
				if _, twice := got[e.Key]; twice || err != nil {
					t.Fatalf("%s comes twice, or with %v", e.Key, err)
				}
				got[e.Key] = e.Value
			}
			maps.DeleteFunc(want, func(key, _ string) bool { return !strings.HasPrefix(key, prefix) })
			if !maps.Equal(got, want) {
				t.Errorf("All(%q) yields %d of %d keys", prefix, len(got), len(want))
			}
		}
		got, err := m.GetAll(t.Context(), append(slices.Collect(maps.Keys(want)), "missing"))
		if !maps.Equal(got, want) || err != nil {
			t.Errorf("GetAll returns %d of %d keys, %v", len(got), len(want), err)
		}
	})
}

func TestListingsFailIfAShardIsUnavailable(t *testing.T) {
	withDisks(t, 4, shard.Options[string]{Copies: 2}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		f.cutPower(f.homes("k")...)
		m, ctx := f.at(f.Running()[0]), t.Context()
		var errAll error
		for _, err := range m.All(ctx, "") {
			errAll = err
		}
		_, errLen := m.Len(ctx)
		_, errGetAll := m.GetAll(ctx, []string{"k", "other"})
		var file bytes.Buffer
		for _, err := range []error{errAll, errLen, errGetAll, m.Backup(ctx, &file)} {
			wantError(t, err, shard.ErrUnavailable, false)
		}
		if err := m.Restore(ctx, &file); err == nil || !strings.Contains(err.Error(), "truncated") {
			t.Errorf("the restore of the failed backup gives %v", err)
		}
	})
}

func TestRestoreOverwritesTheKeysOfTheFile(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{TTL: time.Hour}, func(t *testing.T, f *fleet) {
		ctx, m, large := t.Context(), f.at(0), strings.Repeat("v", 100_000)
		f.fill(6, large)
		var file bytes.Buffer
		if err := errors.Join(m.On(shard.Terms{TTL: time.Second}).Put(ctx, "brief", "v"), m.Backup(ctx, &file)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Minute)
		f.fill(7, "later")
		err := m.Restore(ctx, bytes.NewReader(file.Bytes()[:file.Len()/2+10_000]))
		if err == nil || !strings.Contains(err.Error(), "at least 3 keys were written: the backup is truncated") {
			t.Errorf("half a file gives %v", err)
		}
		if err := m.Restore(ctx, &file); err != nil {
			t.Fatal(err)
		}
		f.expectFilled(6, large)
		f.expect(1, "brief", "")
		time.Sleep(30 * time.Minute)
		f.expect(1, "0", "")
		f.expect(1, "6", "later")
	})
}

func TestConnectedMemberMergesForAnOwnerThatCannot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 2}, func(i int) shard.Options[string] {
			return shard.WithShards([]shard.Options[string]{{Cache: true}, {Merge: union}}[i], 8)
		})
		f.settle()
		key := f.keyAt(0)
		f.Partition([]int{0})
		time.Sleep(time.Minute)
		f.put(0, key, "a")
		time.Sleep(time.Second)
		f.put(1, key, "b")
		f.Heal()
		f.settle()
		f.expect(0, key, "b")
		m := f.connect(shard.Options[string]{Merge: func(a, b string) string { return a + "&" + b }})
		if got, err := m.Update(t.Context(), key, adding("c")); got != "a&b c" || err != nil {
			t.Errorf("Update = %q, %v", got, err)
		}
	})
}

func TestConnectedMemberFindsNoKeyMissingWithoutHolders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		m, err := shard.Connect(t.Context(), c.Node(0), "m", shard.Options[string]{})
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = m.Get(t.Context(), "k")
		wantError(t, err, shard.ErrUnavailable, false)
		if _, isPublished := c.Node(0).Meta().Get("shard/m"); isPublished {
			t.Error("the member has published a status")
		}
		if err := m.Close(t.Context()); err != nil {
			t.Error(err)
		}
		wantError(t, m.Put(t.Context(), "k", "v"), shard.ErrClosed, false)
	})
}

func TestUpdatesOfABusyKeyTakeTurns(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		const updates = 3000
		var runs atomic.Int64
		var slowest atomic.Int64
		var calling sync.WaitGroup
		for n := range updates { // in one second
			calling.Go(func() {
				took := elapsed(func() {
					_, err := f.at(n%3).Update(t.Context(), "k", func(v string, _ bool) (string, error) {
						runs.Add(1)
						return v + "x", nil
					})
					if err != nil {
						t.Error(err)
					}
				})
				slowest.Store(max(slowest.Load(), int64(took)))
			})
			time.Sleep(time.Second / updates)
		}
		calling.Wait()
		f.expect(0, "k", strings.Repeat("x", updates))
		if runs.Load() > updates*5/4 || slowest.Load() > int64(30*time.Millisecond) {
			t.Errorf("%d updates have run their function %d times, and one has taken %v", updates, runs.Load(), time.Duration(slowest.Load()))
		}
	})
}

func TestSlowUpdateKeepsOthersWaitingForASecondAtMost(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		var slow sync.WaitGroup
		slow.Go(func() {
			_, err := f.at(homes[1]).Update(t.Context(), "k", func(v string, _ bool) (string, error) {
				time.Sleep(3 * time.Second)
				return v + " slow", nil
			})
			if err != nil {
				t.Error(err)
			}
		})
		for n := range 40 {
			time.Sleep(100 * time.Millisecond)
			if took := elapsed(func() { _, _, _ = f.at(homes[2]).Get(t.Context(), "k") }); took > 10*time.Millisecond {
				t.Fatalf("a read has taken %v", took)
			}
			took := elapsed(func() {
				if _, err := f.at(homes[n%3]).Update(t.Context(), "k", adding("quick")); err != nil {
					t.Fatal(err)
				}
			})
			if took > 1050*time.Millisecond {
				t.Fatalf("update %d has taken %v", n, took)
			}
		}
		slow.Wait()
		if got, _, _ := f.at(0).Get(t.Context(), "k"); strings.Count(got, "quick") != 40 || strings.Count(got, "slow") != 1 {
			t.Errorf("the value is %q", got)
		}
	})
}

func TestUpdateDoesNotFailForAnOutdatedCopy(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		f.SetLatency(50*time.Millisecond, homes[2])
		f.put(homes[0], "k", "v")
		var seen []bool
		got, err := f.at(homes[2]).Update(t.Context(), "k", func(v string, found bool) (string, error) {
			if seen = append(seen, found); !found {
				return "", errRefused
			}
			return v + "w", nil
		})
		if got != "vw" || err != nil || !slices.Equal(seen, []bool{false, true}) {
			t.Errorf("Update = %q, %v, and has found the key: %v", got, err, seen)
		}
	})
}

func TestSlowUpdatesOfOneMemberAllSucceed(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		together([]int{0, 1, 2, 3}, func(int) {
			_, err := f.at(0).Update(t.Context(), "k", func(v string, _ bool) (string, error) {
				time.Sleep(1200 * time.Millisecond)
				return v + "x", nil
			})
			if err != nil {
				t.Error(err)
			}
		})
		f.expect(1, "k", "xxxx")
	})
}
