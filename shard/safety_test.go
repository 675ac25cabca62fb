package shard_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

func TestShutdownHandsOverAMapThatIsStillOpen(t *testing.T) {
	withFleet(t, 6, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(50, "v")
		for i := 5; i > 0; i-- {
			if err := f.Node(i).Shutdown(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		for k := range 50 {
			f.expect(0, fmt.Sprint(k), "v")
		}
		wantError(t, f.Node(0).Shutdown(t.Context()), shard.ErrLastCopy, false)
	})
}

func TestLeaveHandsOverAMapThatIsStillOpen(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		_, err := f.Node(0).Leave(t.Context())
		wantError(t, err, shard.ErrLastCopy, false)
	})
}

func TestLeaveWithTheContextOfASignalLetsCloseFinish(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		closed := make(chan error)
		go func() { closed <- f.at(0).Close(ended) }()
		synctest.Wait()
		_, _ = f.Node(0).Leave(ended) // it fails for its context
		if err := <-closed; err != nil {
			t.Error(err)
		}
	})
}

func TestLeaveKeepsTimeForTheGoodbyeIfAHandOverHangs(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		f.Partition([]int{2})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		report, err := f.Node(0).Leave(ctx)
		if report.Acked == 0 || !errors.Is(err, shard.ErrLastCopy) {
			t.Errorf("Leave = %+v, %v; want a confirmed goodbye and ErrLastCopy", report, err)
		}
	})
}

func TestCloseLetsWritesInProgressFinish(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		var writers sync.WaitGroup
		for k := range 10 {
			writers.Go(func() {
				var err error
				for err == nil {
					err = f.at(0).Put(context.Background(), fmt.Sprint(k), "v")
					time.Sleep(time.Microsecond)
				}
				if !errors.Is(err, shard.ErrClosed) || errors.Is(err, shard.ErrUncertain) {
					t.Errorf("a write ended with %v, want only ErrClosed", err)
				}
			})
		}
		if err := f.at(0).Close(t.Context()); err != nil {
			t.Error(err)
		}
		writers.Wait()
	})
}

// The owner applies a write and is cut off before it can answer, so the caller repeats the write at the next owner.
func TestWriteThatReachesTwoOwnersCountsOnce(t *testing.T) {
	testsize.Medium(t)
	for name, c := range map[string]struct {
		then func(f *fleet, caller int)
		cut  time.Duration
		want string
	}{
		"kept":             {func(*fleet, int) {}, time.Minute, "v"},
		"overwritten":      {func(f *fleet, caller int) { f.put(caller, "k", "w") }, time.Minute, "w"},
		"deleted":          {func(f *fleet, caller int) { f.remove(caller, "k") }, time.Minute, ""},
		"deleted long ago": {func(f *fleet, caller int) { f.remove(caller, "k") }, time.Hour, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				owner := f.homes("k")[0]
				caller := f.others(owner)[0]
				f.SetLatency(10 * time.Millisecond)
				var writer sync.WaitGroup
				writer.Go(func() { f.put(caller, "k", "v") })
				time.Sleep(15 * time.Millisecond) // the request has arrived, and the answer is on its way
				f.Partition([]int{owner})
				writer.Wait()
				if f.at(owner).Stats().Keys != 1 {
					t.Fatal("the first owner has not got the write")
				}
				c.then(f, caller)
				time.Sleep(c.cut)
				f.Heal()
				f.settle()
				f.expect(owner, "k", c.want)
			})
		})
	}
}

func TestOlderProgramDoesNotEraseANewerField(t *testing.T) {
	type older struct{ Hits int }
	type newer struct {
		Hits int
		Plan string `json:",omitzero"`
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, c := t.Context(), hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		before, errBefore := shard.Open(ctx, c.Node(0), "m", shard.Options[older]{Merge: shard.Later[older]})
		after, errAfter := shard.Open(ctx, c.Node(1), "m", shard.Options[newer]{Merge: shard.Later[newer]})
		if err := errors.Join(errBefore, errAfter); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(after.Put(ctx, "paid", newer{1, "paid"}), after.Put(ctx, "free", newer{Hits: 1})); err != nil {
			t.Fatal(err)
		}
		count := func(v older, _ bool) (older, error) { return older{v.Hits + 1}, nil }

		_, errUpdate := before.Update(ctx, "paid", count)
		_, errOp := before.Op("count", func(e *shard.Edit[older], _ struct{}) (bool, error) {
			e.Set(older{e.Value.Hits + 1})
			return true, nil
		}).Call(ctx, "paid", struct{}{})
		if got, _, err := after.Get(ctx, "paid"); got != (newer{3, "paid"}) || errors.Join(errUpdate, errOp, err) != nil {
			t.Errorf("Get = %v, %v; want both updates and the new field", got, errors.Join(errUpdate, errOp, err))
		}
		if got, err := before.Update(ctx, "free", count); got.Hits != 2 || err != nil {
			t.Errorf("Update of a value without the new field = %v, %v", got, err)
		}

		key := "a"
		for before.Locate(key)[0] != c.Node(0).Self().ID {
			key += "a"
		}
		c.Partition([]int{0})
		time.Sleep(time.Minute)
		errEarlier := after.Put(ctx, key, newer{1, "paid"})
		time.Sleep(time.Second)
		if err := errors.Join(errEarlier, before.Put(ctx, key, older{2})); err != nil {
			t.Fatal(err)
		}
		c.Heal()
		time.Sleep(time.Minute)
		if got, _, err := after.Get(ctx, key); got != (newer{2, "paid"}) || err != nil { // the older program merges the two values
			t.Errorf("Get = %v, %v; want the later value with the new field", got, err)
		}
	})
}

// total has a computed field in its JSON.
type total struct{ Net int }

func (v total) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, `{"Net":%d,"Gross":%d}`, v.Net, 2*v.Net), nil
}

func TestUpdateAcceptsAFieldThatTheTypeComputes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1})
		m, err := shard.Open(t.Context(), c.Node(0), "m", shard.Options[total]{Merge: shard.Later[total]})
		if err != nil {
			t.Fatal(err)
		}
		for want := 1; want <= 2; want++ {
			got, err := m.Update(t.Context(), "k", func(v total, _ bool) (total, error) { return total{v.Net + 1}, nil })
			if got.Net != want || err != nil {
				t.Errorf("Update = %v, %v; want %d", got, err, want)
			}
		}
	})
}

func TestStringsAndBytesAreStoredAsTheyAre(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		blobs, err := shard.Open(t.Context(), f.Node(0), "blobs", shard.Options[[]byte]{Merge: shard.Later[[]byte]})
		if err != nil {
			t.Fatal(err)
		}
		for _, value := range []string{"", "\xff\x00 is not UTF-8", strings.Repeat(`"`, shard.ValueMax)} {
			f.put(0, "k", value)
			if got, found, err := f.at(1).Get(t.Context(), "k"); got != value || !found || err != nil {
				t.Errorf("the string %.20q has become %.20q, %t, %v", value, got, found, err)
			}
			errPut := blobs.Put(t.Context(), "k", []byte(value))
			if got, found, err := blobs.Get(t.Context(), "k"); string(got) != value || !found || err != nil || errPut != nil {
				t.Errorf("the bytes %.20q have become %.20q, %t, %v, %v", value, got, found, errPut, err)
			}
		}
	})
}

// The owner is cut off just after it has executed an Update. At its successor, the retry meets another write.
func TestAnAbandonedAttemptOfAnUpdateDoesNotUndoADeletion(t *testing.T) {
	testsize.Medium(t)
	for round := range 10 {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			withFleet(t, 4, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				f.put(0, "k", "old")
				owner := f.homes("k")[0]
				rival := f.homes("k")[1]
				caller := f.others(owner, rival)[0]
				f.SetLatency(20*time.Millisecond, caller)
				f.SetLatency(20*time.Millisecond, owner)
				var writers sync.WaitGroup
				runs := 0
				_, err := f.at(caller).Update(t.Context(), "k", func(v string, _ bool) (string, error) {
					if runs++; runs == 1 {
						writers.Go(func() {
							time.Sleep(time.Duration(5+5*round) * time.Millisecond)
							f.Partition([]int{owner})
							f.put(rival, "k", "rival")
						})
					}
					return v + " updated", nil
				})
				if writers.Wait(); err != nil {
					t.Fatal(err)
				}
				f.remove(caller, "k")
				f.expect(caller, "k", "")
				f.Heal()
				f.settle()
				f.expect(caller, "k", "")
			})
		})
	}
}

func TestRetriedOperationKeepsTheWritesBeforeItsSecondRun(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{Merge: union}, func(t *testing.T, f *fleet) {
		key := f.keyAt(0, 1)
		f.put(0, key, "base")
		var ops [3]shard.Op[string, string]
		for i := range ops {
			ops[i] = f.at(i).Op("cut", func(e *shard.Edit[string], word string) (string, error) {
				if i == 0 {
					f.Partition([]int{0})
				}
				e.Set(e.Value + " " + word)
				return e.Value, nil
			})
		}
		f.SetLatency(100*time.Millisecond, 2)
		together([]int{1, 2}, func(i int) {
			var err error
			if i == 2 {
				_, err = ops[2].Call(t.Context(), key, "x")
			} else {
				for f.at(1).Locate(key)[0] != f.Node(1).Self().ID {
					time.Sleep(time.Millisecond)
				}
				_, err = f.adder(1).Call(t.Context(), key, "w")
			}
			if err != nil {
				t.Error(err)
			}
		})
		f.Heal()
		time.Sleep(time.Minute)
		f.settle()
		value, _, err := f.at(1).Get(t.Context(), key)
		if union(value, "") != "base w x" || err != nil {
			t.Errorf("the key is %q, %v", value, err)
		}
	})
}
