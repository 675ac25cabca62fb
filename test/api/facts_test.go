package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// show returns facts as "key=value key=value".
func show(facts Facts) string {
	var all []string
	for f := range facts.All() {
		all = append(all, f.Key+"="+f.Value)
	}
	return strings.Join(all, " ")
}

// shows reports whether all nodes have the same facts.
func shows(nodes []*Node, want string) func() bool {
	return func() bool {
		return !slices.ContainsFunc(nodes, func(n *Node) bool { return show(n.Facts("config")) != want })
	}
}

func TestSharedFactsAreWrittenByAnybodyAndHeldByAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(5)
		ctx := t.Context()
		put := func(n *Node, key, value string) {
			t.Helper()
			dot, err := n.Facts("config").Put(ctx, key, value)
			if err != nil {
				t.Fatal(err)
			}
			if f, ok := n.Facts("").Get("config/" + key); !ok || f.Value != value || f.Dot != dot || !f.Time.Equal(time.Now().Truncate(time.Millisecond)) {
				t.Fatalf("the writer reads %+v, %v", f, ok)
			}
		}
		put(nodes[0], "mode", "dark")
		put(nodes[1], "zone", "eu")
		v.await("both everywhere", shows(nodes, "mode=dark zone=eu"))
		put(nodes[2], "mode", "light")
		v.await("the later value everywhere", shows(nodes, "mode=light zone=eu"))
		if _, err := nodes[3].Facts("config").Delete(ctx, "mode"); err != nil {
			t.Fatal(err)
		}
		v.await("a deletion everywhere", shows(nodes, "zone=eu"))

		closeNode(t, nodes[1])
		late := v.start(9)
		v.await("a fact that survives its writer, for one who comes late", shows([]*Node{late}, "zone=eu"))
		if got := show(nodes[1].Facts("config")); got != "zone=eu" {
			t.Errorf("after Close the facts are %q", got)
		}
	})
}

func TestFactsAreRefusedWithTheirReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, facts := t.Context(), n.Facts("config/")
		for key, want := range map[string]error{
			strings.Repeat("k", 505): nil, strings.Repeat("k", 506): ErrFactKey, "a\x00c": ErrFactKey, "a b/../é": nil,
		} {
			if _, err := facts.Put(ctx, key, "v"); !errors.Is(err, want) {
				t.Errorf("key of %d bytes: %v, want %v", len(key), err, want)
			}
		}
		if _, err := n.Facts("").Put(ctx, "", "v"); !errors.Is(err, ErrFactKey) {
			t.Errorf("no key: %v", err)
		}
		if _, err := facts.Put(ctx, "k", strings.Repeat("v", 512<<10+1)); !errors.Is(err, ErrFactValue) {
			t.Errorf("a large value: %v", err)
		}
		past := facts.On(Terms{TTL: -time.Second})
		if _, err := past.Put(ctx, "k", "v"); !errors.Is(err, ErrTTL) {
			t.Errorf("Put with a negative TTL = %v, want ErrTTL", err)
		}
		if _, err := past.Counter("k").Add(ctx, 1); !errors.Is(err, ErrTTL) {
			t.Errorf("Add with a negative TTL = %v, want ErrTTL", err)
		}
		if _, err := facts.Put(ctx, "\x00", "v"); fmt.Sprint(err) != `put fact "\x00": want a key of 1 to 512 bytes, its prefix included, without the byte 0` {
			t.Error(err)
		}
		if err := facts.CompareAndSwap(ctx, "k", "a", "b"); !errors.Is(err, ErrConsensus) {
			t.Errorf("compare and swap: %v", err)
		}
		if _, err := facts.Delete(ctx, "unknown"); err != nil {
			t.Errorf("Delete of an unknown key: %v", err)
		}
		closeNode(t, n)
		if _, err := facts.Put(ctx, "k", "v"); !errors.Is(err, ErrClosed) {
			t.Errorf("put after Close: %v", err)
		}
	})
}

func TestCountersEndWithTheirRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(2)
		add := func(node int, delta int64, want error) {
			t.Helper()
			if _, err := nodes[node].Facts("").Counter("hits").Add(t.Context(), delta); !errors.Is(err, want) {
				t.Errorf("count %d: %v, want %v", delta, err, want)
			}
		}
		value := func(want int64) {
			t.Helper()
			v.await(fmt.Sprint("the sum is ", want), func() bool { return nodes[0].Facts("").Counter("hits").Value() == want })
		}
		add(0, math.MaxInt64, nil)
		add(0, 1, ErrCounterRange)
		add(1, 2, nil)
		value(math.MaxInt64) // the true sum is 2 more, which an int64 cannot hold
		add(1, -5, nil)
		value(math.MaxInt64 - 3)
		add(0, math.MinInt64, nil)
		add(1, math.MinInt64, ErrCounterRange)
		value(-4)
		add(1, math.MinInt64+3, nil)
		value(math.MinInt64)
	})
}

// Deleting the facts below a prefix leaves counters alone.
func TestDeletingBelowLeavesCounters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, facts := t.Context(), n.Facts("config")
		for _, key := range []string{"a", "b/1", "b/2", "c"} {
			if _, err := facts.Put(ctx, key, "v"); err != nil {
				t.Error(err)
			}
		}
		if _, err := facts.Counter("b/hits").Add(ctx, 3); err != nil {
			t.Error(err)
		}
		deleted, err := facts.DeleteBelow(ctx, "b/")
		if hits := facts.Counter("b/hits").Value(); deleted != 2 || err != nil || hits != 3 {
			t.Errorf("%d are deleted (%v), and the counter is %d", deleted, err, hits)
		}
		var left []string
		for f := range facts.All() {
			left = append(left, f.Key)
		}
		if !slices.Equal(left, []string{"a", "c"}) {
			t.Errorf("%q are left", left)
		}
	})
}

// A watcher of a key gets the changes of the fact and the counter with that key, but not those of
// longer keys that begin with it.
func TestOneKeyIsWatchedAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, facts := t.Context(), n.Facts("config")
		put := func(key string) {
			if _, err := facts.Put(ctx, key, "v"); err != nil {
				t.Error(err)
			}
		}
		put("mode")
		put("mode/night")
		var told []string
		for c := range facts.WatchKey(ctx, "mode") {
			switch told = append(told, strings.TrimSpace(fmt.Sprint(c.Kind, " ", c.Fact.Key))); len(told) {
			case 3:
				put("mode!")
				put("mod")
				if _, err := facts.Counter("mode").Add(ctx, 1); err != nil {
					t.Error(err)
				}
				if _, err := facts.Delete(ctx, "mode"); err != nil {
					t.Error(err)
				}
			case 5:
				closeNode(t, n)
			}
		}
		if want := []string{"resync", "set mode", "current", "merged mode", "deleted mode"}; !slices.Equal(told, want) {
			t.Errorf("the watcher got %q, want %q", told, want)
		}
	})
}

func TestWatchTellsWhatHoldsAndThenWhatChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, facts := t.Context(), n.Facts("config")
		put := func(key, value string) {
			t.Helper()
			if _, err := facts.Put(ctx, key, value); err != nil {
				t.Fatal(err)
			}
		}
		put("flag/a", "1")
		put("flag/b", "2")
		put("other", "3")
		var told []string
		handled := make(chan struct{})
		facts.Handle(ctx, "flag/", func(_ context.Context, c Change) {
			if told = append(told, strings.TrimSpace(fmt.Sprint(c.Kind, " ", c.Fact.Key, " ", c.Fact.Value))); len(told) == 4 {
				<-handled // the watcher is busy while many changes happen
			}
		})
		synctest.Wait()
		for i := range 100 {
			put("flag/a", strconv.Itoa(i))
		}
		if _, err := facts.Delete(ctx, "flag/b"); err != nil {
			t.Fatal(err)
		}
		put("other", "4")
		if _, err := facts.Counter("flag/hits").Add(ctx, 1); err != nil {
			t.Fatal(err)
		}
		close(handled)
		synctest.Wait()
		want := []string{
			"resync", "set flag/a 1", "set flag/b 2", "current",
			"set flag/a 99", "deleted flag/b", "merged flag/hits",
		}
		if !slices.Equal(told, want) {
			t.Errorf("the watcher got\n%q, want\n%q", told, want)
		}
		done := make(chan int)
		go func() {
			count := 0
			for range facts.Watch(ctx, "") {
				count++
			}
			done <- count
		}()
		synctest.Wait()
		closeNode(t, n)
		if got := <-done; got != 5 {
			t.Errorf("%d changes until the node ended, want 5", got)
		}
	})
}

func TestAWriterKnowsWhoHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(5)
		ctx, facts := t.Context(), nodes[0].Facts("")
		begun := time.Now()
		dot, err := facts.Put(ctx, "k", "v")
		if err != nil {
			t.Fatal(err)
		}
		if err := nodes[0].WaitReplicated(ctx, dot, Everybody); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begun); took > 50*time.Millisecond || nodes[0].Replicated(dot) != 5 {
			t.Errorf("after %v %d of 5 are known to have it", took, nodes[0].Replicated(dot))
		}
		if l := nodes[0].Lag(); l.Writes != 0 || l.Most == 0 || len(l.Members) != 4 {
			t.Errorf("the lag is %+v", l)
		}
		if err := nodes[1].WaitReplicated(ctx, dot, 1); !errors.Is(err, ErrDot) {
			t.Errorf("WaitReplicated for another node's write = %v, want ErrDot", err)
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if err := nodes[0].WaitReplicated(ctx, dot, 6); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("WaitReplicated for 6 of 5 members = %v, want DeadlineExceeded", err)
		}
		v.await("everybody to be found in step", func() bool {
			l := nodes[0].Lag()
			return !slices.ContainsFunc(l.Members, func(m MemberLag) bool { return m.InStep < 0 || m.Missing != 0 })
		})
	})
}

// A node notes only some writes one by one, but counts all of them, and measures how long each
// took.
func TestLagCountsEachWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		alone := v.start(9)
		const writes = 5000
		for _, n := range []*Node{alone, nodes[0]} {
			for i := range writes {
				if _, err := n.Facts("").Put(t.Context(), strconv.Itoa(i), "v"); err != nil {
					t.Fatal(err)
				}
			}
		}
		if l := alone.Lag(); l.Writes != 0 {
			t.Errorf("a node without members waits for %d writes to be everywhere", l.Writes)
		}
		if l := nodes[0].Lag(); l.Writes != writes {
			t.Errorf("%d writes are under way, want %d", l.Writes, writes)
		}
		time.Sleep(100 * time.Millisecond)
		if l := nodes[0].Lag(); l.Oldest < 100*time.Millisecond {
			t.Errorf("the oldest pending write is %v old, want at least 100ms", l.Oldest)
		}
		v.await("all are everywhere", func() bool { return nodes[0].Lag().Writes == 0 })
		spread := nodes[0].Stats().Shared.Spread
		total := uint64(0)
		for _, n := range spread.Counts {
			total += n
		}
		if l := nodes[0].Lag(); total != writes || l.Most < 100*time.Millisecond {
			t.Errorf("%d writes took up to %v", total, l.Most)
		}
	})
}

// A new snapshot of the facts may be delayed by factsInterval, but not past a call of Lag or Stats.
// An agent relies on that: it answers reads as soon as Lag says that it has caught up.
func TestReadersSeeTheFactsThatWereCounted(t *testing.T) {
	for name, count := range map[string]func(*Node) int{
		"Lag":   func(n *Node) int { return n.Lag().Facts },
		"Stats": func(n *Node) int { return n.Stats().Shared.Keys },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newVirtual(t).start(1)
				const writes = 20
				for i := range writes { // they expire a millisecond apart, and no packet is sent
					terms := Terms{TTL: time.Second + time.Duration(i)*time.Millisecond}
					if _, err := n.Facts("").On(terms).Put(t.Context(), strconv.Itoa(i), "v"); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(time.Second - time.Millisecond)
				for range 2 * writes {
					synctest.Wait()
					counted := count(n)
					if seen := len(slices.Collect(n.Facts("").All())); seen != counted {
						t.Fatalf("%d facts were counted, and a reader sees %d", counted, seen)
					}
					time.Sleep(time.Millisecond)
				}
				if left := count(n); left != 0 {
					t.Errorf("%d facts have not expired", left)
				}
			})
		})
	}
}

// Many writes at once reach all members as soon as one write does.
func TestABurstIsToldTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(5)
		ctx, begun := t.Context(), time.Now()
		const writes = 1000
		var dots []Dot
		for i := range writes {
			dot, err := nodes[0].Facts("").Put(ctx, strconv.Itoa(i), "v")
			if err != nil {
				t.Fatal(err)
			}
			dots = append(dots, dot)
		}
		for _, dot := range dots {
			if err := nodes[0].WaitReplicated(ctx, dot, Everybody); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(begun); took > 50*time.Millisecond {
			t.Errorf("the writes took %v to spread, want at most 50ms", took)
		}
		for i, n := range nodes {
			if keys := n.Stats().Shared.Keys; keys != writes {
				t.Errorf("node %d has %d of %d", i, keys, writes)
			}
		}
	})
}

// A write goes out at once if no earlier one is under way, whatever the pace of batches is. Many
// such writes must not delay later ones, which do wait for the pace.
func TestSingleWritesDoNotDelayLaterBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		put := func(value string) Dot {
			dot, err := nodes[0].Facts("config").Put(t.Context(), "mode", value)
			if err != nil {
				t.Fatal(err)
			}
			return dot
		}
		for i := range 1000 {
			if err := nodes[0].WaitReplicated(t.Context(), put(strconv.Itoa(i)), Everybody); err != nil {
				t.Fatal(err)
			}
		}
		closeNode(t, nodes[2]) // from now on each write stays under way
		for _, value := range []string{"first", "second", "third"} {
			put(value)
			time.Sleep(50 * time.Millisecond)
			if got := show(nodes[1].Facts("config")); got != "mode="+value {
				t.Errorf("50 ms after the %s write, a live member has %s", value, got)
			}
		}
	})
}

// Writes that do not fit into one message are not reported as replicated before all members have
// them.
func TestLargeWritesAreNotReportedAsReplicatedEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(3)
		for round := range 5 {
			var last Dot
			for i := range 36 {
				size := 1
				if i >= 30 {
					size = 200_000
				}
				var err error
				if last, err = nodes[0].Facts("").Put(t.Context(), fmt.Sprint(round, "/", i), strings.Repeat("v", size)); err != nil {
					t.Fatal(err)
				}
			}
			if err := nodes[0].WaitReplicated(t.Context(), last, -1); err != nil {
				t.Fatal(err)
			}
			time.Sleep(factsInterval) // for readers to see it
			for i, n := range nodes {
				if f, _ := n.Facts("").Get(fmt.Sprint(round, "/", 35)); f.Dot != last {
					t.Errorf("round %d: node %d has %v in the place of %v", round, i, f.Dot, last)
				}
			}
		}
	})
}

func TestLocalUpdatesAreNotLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		facts, stop := n.Facts(""), errors.New("stop")
		increment := func(now Fact, found bool) (string, error) {
			count, err := 0, error(nil)
			if found {
				count, err = strconv.Atoi(now.Value)
			}
			return strconv.Itoa(count + 1), err
		}
		var writers sync.WaitGroup
		for range 8 {
			writers.Go(func() {
				for range 50 {
					if _, err := facts.UpdateLocal(t.Context(), "count", increment); err != nil {
						t.Error(err)
					}
				}
			})
		}
		writers.Wait()
		if f, _ := facts.Get("count"); f.Value != "400" {
			t.Errorf("counted %s, want 400", f.Value)
		}
		if _, err := facts.UpdateLocal(t.Context(), "count", func(Fact, bool) (string, error) { return "", stop }); !errors.Is(err, stop) {
			t.Errorf("a refused update returns %v", err)
		}
	})
}

// A read takes no lock, even during concurrent writes.
func BenchmarkFactsGet(b *testing.B) {
	for _, size := range []int{1000, 100_000} {
		b.Run(strconv.Itoa(size), func(b *testing.B) { benchmarkFactsGet(b, size) })
	}
}

func benchmarkFactsGet(b *testing.B, size int) {
	cfg := Local()
	cfg.Name, cfg.Insecure, cfg.Logger = "n", true, slog.New(slog.DiscardHandler)
	n, err := Start(b.Context(), cfg)
	if err != nil {
		b.Fatal(err)
	}
	defer closeNode(b, n)
	facts := n.Facts("config")
	keys := make([]string, size)
	for i := range keys {
		keys[i] = fmt.Sprintf("service-%06d", i)
		if _, err := facts.Put(b.Context(), keys[i], "on"); err != nil {
			b.Fatal(err)
		}
	}
	ctx, cancel := context.WithCancel(b.Context())
	var writer sync.WaitGroup
	writes := 0
	writer.Go(func() {
		pace := time.NewTicker(time.Millisecond)
		defer pace.Stop()
		for ctx.Err() == nil {
			<-pace.C
			if _, err := facts.Put(ctx, keys[writes%size], "off"); err == nil {
				writes++
			}
		}
	})
	b.ResetTimer()
	b.RunParallel(func(p *testing.PB) {
		for i := 0; p.Next(); i++ {
			if _, ok := facts.Get(keys[i*31%size]); !ok {
				b.Error("Get did not find the key")
			}
		}
	})
	b.StopTimer()
	cancel()
	writer.Wait()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds()/1e6, "Mreads/s")
	b.ReportMetric(float64(writes)/b.Elapsed().Seconds(), "writes/s")
}

// Members reject writes from a member that has left, so Leave waits until they have
// the last ones.
func TestWritesBeforeLeavingStay(t *testing.T) {
	for _, c := range []struct{ writes, size int }{{1, 10}, {30, 10}, {3, 150_000}} {
		synctest.Test(t, func(t *testing.T) {
			v := newVirtual(t)
			nodes := v.cluster(4)
			time.Sleep(5 * time.Second)
			n := nodes[3]
			for i := range c.writes {
				if _, err := n.Facts("").Put(t.Context(), fmt.Sprint("k", i), strings.Repeat("x", c.size)); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := n.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			closeNode(t, n)
			time.Sleep(5 * time.Second)
			for i := range c.writes {
				if _, found := nodes[0].Facts("").Get(fmt.Sprint("k", i)); !found {
					t.Errorf("write %d of %d with %d bytes is lost", i+1, c.writes, c.size)
				}
			}
		})
	}
}

// A loop that waits for each write is as fast as the network, for every kind of fact.
func TestWaitingForEachWriteIsFast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(5)
		time.Sleep(5 * time.Second)
		turn, begun := nodes[0].Facts("").Register("turn"), time.Now()
		const writes = 200
		for i := range writes {
			dot, err := turn.Put(t.Context(), strconv.Itoa(i))
			if err == nil {
				err = nodes[0].WaitReplicated(t.Context(), dot, Everybody)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(begun); took > writes*3*time.Millisecond { // a round trip takes two
			t.Errorf("%d writes took %v", writes, took)
		}
		time.Sleep(factsInterval)
		for _, n := range nodes {
			if values := n.Facts("").Register("turn").Values(); len(values) != 1 || values[0].Value != strconv.Itoa(writes-1) {
				t.Errorf("%s shows %v", n.Self().Name, values)
			}
		}
	})
}

func TestBusyFactsAreBackpressure(t *testing.T) {
	if !errors.Is(ErrFactsBusy, ErrBackpressure) {
		t.Error("ErrFactsBusy does not wrap ErrBackpressure")
	}
}
