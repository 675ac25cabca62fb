package api

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/disk/datadir"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/typed"
)

type writeCall func(context.Context, Facts) error

func errorOf[T any](_ T, err error) error { return err }

func putAll(ctx context.Context, f Facts, writes ...FactWrite) error {
	_, _, err := f.PutAll(ctx, writes)
	return err
}

// everyWrite has each call that changes the store that fillEveryType leaves.
var everyWrite = map[string]writeCall{
	"Put":          func(ctx context.Context, f Facts) error { return errorOf(f.Put(ctx, "k", "new")) },
	"Delete":       func(ctx context.Context, f Facts) error { return errorOf(f.Delete(ctx, "k")) },
	"DeleteAnyway": func(ctx context.Context, f Facts) error { return errorOf(f.DeleteAnyway(ctx, "k")) },
	"DeleteBelow":  func(ctx context.Context, f Facts) error { return errorOf(f.DeleteBelow(ctx, "k")) },
	"PutAll":       func(ctx context.Context, f Facts) error { return putAll(ctx, f, FactWrite{Key: "k", Value: "new"}) },
	"UpdateLocal": func(ctx context.Context, f Facts) error {
		return errorOf(f.UpdateLocal(ctx, "k", func(Fact, bool) (string, error) { return "new", nil }))
	},
	"Counter.Add":     func(ctx context.Context, f Facts) error { return errorOf(f.Counter("c").Add(ctx, 1)) },
	"Counter.Reset":   func(ctx context.Context, f Facts) error { return errorOf(f.Counter("c").Reset(ctx)) },
	"Set.Add":         func(ctx context.Context, f Facts) error { return errorOf(f.Set("s").Add(ctx, "new")) },
	"Set.Remove":      func(ctx context.Context, f Facts) error { return errorOf(f.Set("s").Remove(ctx, "old")) },
	"Set.Clear":       func(ctx context.Context, f Facts) error { return errorOf(f.Set("s").Clear(ctx)) },
	"Register.Put":    func(ctx context.Context, f Facts) error { return errorOf(f.Register("r").Put(ctx, "new")) },
	"Register.Delete": func(ctx context.Context, f Facts) error { return errorOf(f.Register("r").Delete(ctx)) },
	"typed":           func(ctx context.Context, f Facts) error { return errorOf(typed.NewFacts[int](f).Put(ctx, "k", 1)) },
}

func fillEveryType(t *testing.T, f Facts) {
	t.Helper()
	ctx := t.Context()
	mustSucceed(t, errorOf(f.Put(ctx, "k", "old")), errorOf(f.Counter("c").Add(ctx, 7)), errorOf(f.Set("s").Add(ctx, "old")), errorOf(f.Register("r").Put(ctx, "old")))
}

func entriesOf(f Facts) string {
	var all []string
	for e := range f.Snapshot().Entries("") {
		all = append(all, e.Type+" "+e.Key+"="+e.Value)
	}
	return strings.Join(all, ", ")
}

// crashable is a real or simulated node with a disk.
type crashable struct {
	AnyNode
	pass  func(time.Duration)
	close func() error
	crash func() AnyNode // returns the node that starts from what the disk has now
}

// onBothKinds runs a test with a real node and with a simulated one.
func onBothKinds(t *testing.T, name string, test func(*testing.T, crashable)) {
	t.Run(name+"/real", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			v, dir := newVirtual(t), t.TempDir()
			n := v.start(1, onDisk(dir))
			pass := func(d time.Duration) { time.Sleep(d); synctest.Wait() }
			pass(time.Minute)
			test(t, crashable{n, pass, n.Close, func() AnyNode {
				synctest.Wait()
				image := crashed(t, dir)
				mustSucceed(t, n.Close())
				return v.start(1, onDisk(image))
			}})
		})
	})
	t.Run(name+"/simulated", func(t *testing.T) {
		lab := sim.New(t, sim.Options{Nodes: 1, KeepDisk: true})
		lab.Advance(time.Minute)
		test(t, crashable{lab.Node(0), lab.Advance, lab.Node(0).Close, func() AnyNode { return lab.Restart(0) }})
	})
}

// survives reports whether a call still has its effect after a crash that follows it at once.
func (n crashable) survives(t *testing.T, call writeCall, terms Terms) bool {
	t.Helper()
	f := n.Facts("app")
	fillEveryType(t, f)
	before := entriesOf(f)
	mustSucceed(t, call(t.Context(), f.On(terms)))
	after := entriesOf(f)
	found := entriesOf(n.crash().Facts("app"))
	if after == before || (found != before && found != after) {
		t.Fatalf("before the call: %s\nafter it: %s\nafter the crash: %s", before, after, found)
	}
	return found == after
}

func TestEveryWriteSurvivesACrashUnlessItHasNoSync(t *testing.T) {
	testsize.Medium(t)
	for name, call := range everyWrite {
		for _, noSync := range []bool{false, true} {
			onBothKinds(t, fmt.Sprintf("%s/NoSync=%t", name, noSync), func(t *testing.T, n crashable) {
				if got := n.survives(t, call, Terms{NoSync: noSync}); got == noSync {
					t.Errorf("it survives: %t", got)
				}
			})
		}
	}
}

func TestAWriteWithNoSyncIsSavedSoon(t *testing.T) {
	for name, then := range map[string]func(context.Context, crashable) error{
		"a second later":   func(_ context.Context, n crashable) error { n.pass(time.Second + time.Millisecond); return nil },
		"by Sync":          func(ctx context.Context, n crashable) error { return n.Sync(ctx) },
		"by a clean stop":  func(_ context.Context, n crashable) error { return n.close() },
		"by a second call": func(ctx context.Context, n crashable) error { return errorOf(n.Facts("app").Delete(ctx, "k")) },
	} {
		onBothKinds(t, name, func(t *testing.T, n crashable) {
			call := func(ctx context.Context, f Facts) error {
				return errors.Join(errorOf(f.Delete(ctx, "k")), then(ctx, n))
			}
			if !n.survives(t, call, Terms{NoSync: true}) {
				t.Error("the deleted key is back")
			}
		})
	}
}

func TestOnlyLeasesEscapeTheDiskOnTheTermsOfALease(t *testing.T) {
	for _, name := range []string{"Delete", "DeleteBelow", "Counter.Reset", "Set.Remove", "Set.Clear", "Register.Delete"} {
		onBothKinds(t, name, func(t *testing.T, n crashable) {
			if !n.survives(t, everyWrite[name], Terms{Lease: true}) {
				t.Error("an ordinary value is back")
			}
		})
	}
}

func TestPutAllSavesWhatItHasTakenBeforeAnError(t *testing.T) {
	onBothKinds(t, "bad key", func(t *testing.T, n crashable) {
		call := func(ctx context.Context, f Facts) error {
			if err := putAll(ctx, f, FactWrite{Key: "k", Value: "new"}, FactWrite{}); !errors.Is(err, ErrFactKey) {
				t.Errorf("PutAll returns %v", err)
			}
			return nil
		}
		if !n.survives(t, call, Terms{}) {
			t.Error("the first write is lost")
		}
	})
}

func TestPutAllWritesAnEqualValueAgain(t *testing.T) {
	onBothKinds(t, "current node", func(t *testing.T, n crashable) {
		f := n.Facts("")
		first, err := f.Put(t.Context(), "k", "v")
		mustSucceed(t, err)
		taken, changed, err := f.PutAll(t.Context(), []FactWrite{{Key: "k", Value: "v"}})
		if now, _ := f.Get("k"); taken != 1 || changed != 0 || err != nil || now.Dot == first {
			t.Errorf("%d taken, %d changed, %v; the dot was %v, and is %v", taken, changed, err, first, now.Dot)
		}
	})
}

// agentsNode returns a node as an agent starts it, with its open directory.
func agentsNode(t *testing.T, path string) (*Node, *datadir.Dir) {
	t.Helper()
	cfg := alone(func(c *Config) { c.Identity = identity(1) })
	dir, err := datadir.Open(path, snapshot.Identity{Cluster: cfg.Ring.Cluster(), Node: cfg.Identity.ID()}, cfg.Logger)
	mustSucceed(t, err)
	n, err := door.Inside.Start(t.Context(), cfg, door.StartOptions{Dir: dir})
	mustSucceed(t, err)
	t.Cleanup(func() { _ = n.Close() })
	return n, dir
}

// breakDisk makes each further save of a node's shared facts fail, until mend is called.
func breakDisk(t *testing.T, dir string) (mend func()) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("open files cannot be deleted")
	}
	path := filepath.Join(dir, "facts")
	mustSucceed(t, os.RemoveAll(path))
	return func() { mustSucceed(t, os.Mkdir(path, 0o700)) }
}

func TestAWriteThatTheDiskRefusesIsInEffectAndSaysSo(t *testing.T) {
	for name, call := range everyWrite {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			f := newVirtual(t).start(1, onDisk(dir)).Facts("app")
			fillEveryType(t, f)
			synctest.Wait()
			before, mend := entriesOf(f), breakDisk(t, dir)
			err := call(t.Context(), f)
			if !errors.Is(err, ErrUnsaved) || !errors.Is(err, ErrDiskDegraded) || !strings.Contains(err.Error(), "in effect") || entriesOf(f) == before {
				t.Errorf("%s returns %v, and leaves %s", name, err, entriesOf(f))
			}
			if dot, err := f.Counter("c").Add(t.Context(), 1); dot == (Dot{}) || !errors.Is(err, ErrUnsaved) {
				t.Errorf("the next write returns %v, %v", dot, err)
			}
			mend()
			mustSucceed(t, call(t.Context(), f))
		})
	}
}

func TestLeasesDoNotNeedTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, ctx, lease := t.TempDir(), t.Context(), Terms{Lease: true}
		n := newVirtual(t).start(1, onDisk(dir))
		put(t, n, "other", "v")
		synctest.Wait()
		defer breakDisk(t, dir)()
		f := n.Facts("app").On(lease)
		fillEveryType(t, f)
		mustSucceed(t, errorOf(f.Delete(ctx, "k")), errorOf(f.Set("s").Remove(ctx, "old")), putAll(ctx, n.Facts("app"), FactWrite{Key: "k", Terms: lease}))
	})
}

func TestOnlyTheAgentsOwnWritesSkipTheDiskOfItsNode(t *testing.T) {
	path := t.TempDir()
	n, _ := agentsNode(t, path)
	mustSucceed(t, n.Sync(t.Context()))
	if runtime.GOOS == "windows" {
		t.Skip("a folder with open files cannot be renamed")
	}
	mustSucceed(t, os.Rename(filepath.Join(path, "facts"), filepath.Join(path, "gone")))
	mustSucceed(t, errorOf(door.Inside.With(n.Facts(""), kv.Options{Unsaved: true}).Put(t.Context(), "k", "v")))
	if _, err := n.Facts("").Put(t.Context(), "k", "v"); !errors.Is(err, ErrUnsaved) {
		t.Errorf("the write of the application returns %v", err)
	}
}

func TestTheWritesOfOneCallShareASync(t *testing.T) {
	n, dir := agentsNode(t, t.TempDir())
	f, writes := n.Facts(""), make([]FactWrite, 2000)
	for i := range writes {
		writes[i].Key = fmt.Sprint(i)
	}
	began := time.Now()
	mustSucceed(t, putAll(t.Context(), f, writes...), errorOf(f.DeleteBelow(t.Context(), "")))
	inBackground := 2 + uint64(time.Since(began)/datadir.SaveDelay)
	if saves, _ := dir.Facts.Saves(); saves > 2+inBackground {
		t.Errorf("%d saves", saves)
	}
}

func TestAWriteFromAHandlerIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir, ctx := newVirtual(t), t.TempDir(), t.Context()
		n := v.start(1, onDisk(dir), func(c *Config) {
			c.Subscribe = func(n *Node) {
				n.Facts("in").Handle(ctx, "", func(ctx context.Context, c Change) {
					if c.Kind != ChangeSet {
						return
					}
					if _, err := n.Facts("out").Put(ctx, c.Fact.Key, "seen"); err != nil {
						t.Error(err)
					}
				})
				put(t, n, "in/k", "v")
			}
		})
		synctest.Wait()
		image := crashed(t, dir)
		mustSucceed(t, n.Close())
		if _, found := v.start(1, onDisk(image)).Facts("out").Get("k"); !found {
			t.Error("the write of the handler is lost")
		}
	})
}

func TestWritesBesideCloseAreSavedOrRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		n := v.start(1, onDisk(dir))
		var (
			writers sync.WaitGroup
			added   atomic.Int64
		)
		for range 16 {
			writers.Go(func() {
				for {
					_, err := n.Facts("").Counter("c").Add(t.Context(), 1)
					if err != nil {
						if errors.Is(err, ErrUnsaved) || !errors.Is(err, ErrClosed) {
							t.Error(err)
						}
						return
					}
					if added.Add(1) == 100 {
						writers.Go(func() { _ = n.Close() })
					}
				}
			})
		}
		writers.Wait()
		if got := v.start(1, onDisk(dir)).Facts("").Counter("c").Value(); got != added.Load() {
			t.Errorf("%d calls have succeeded, and the counter is %d", added.Load(), got)
		}
	})
}

func BenchmarkDurablePut(b *testing.B) {
	for _, noSync := range []bool{false, true} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("NoSync=%t/callers=%d", noSync, callers), func(b *testing.B) {
				n, err := Start(b.Context(), alone(onDisk(b.TempDir())))
				if err != nil {
					b.Fatal(err)
				}
				defer n.Close()
				if err := n.Sync(b.Context()); err != nil {
					b.Fatal(err)
				}
				f, value := n.Facts("app").On(Terms{NoSync: noSync}), strings.Repeat("v", 100)
				var (
					all  sync.WaitGroup
					next atomic.Int64
				)
				b.ResetTimer()
				for range callers {
					all.Go(func() {
						for i := next.Add(1); i <= int64(b.N); i = next.Add(1) {
							if _, err := f.Put(b.Context(), fmt.Sprint(i%10_000), value); err != nil {
								b.Error(err)
								return
							}
						}
					})
				}
				all.Wait()
				b.StopTimer()
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "writes/s")
			})
		}
	}
}
