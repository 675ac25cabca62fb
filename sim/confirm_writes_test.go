package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// confirmed makes a write and lets time pass until it is confirmed. It returns how long that took, and who was
// named as lacking. The test fails if, at that instant, readers at any other live member do not see the write.
func confirmed(t *testing.T, c *Cluster, node int, key, value string) (took time.Duration, lacking []int) {
	t.Helper()
	c.Step(node, &core.Write{Change: facts.Change{Key: key, Value: value}})
	began, w := c.Now(), new(core.Confirm)
	w.Then = func() {
		took = c.Now() - began
		for i := range c.Len() {
			v, known := c.Machine(node).Lookup(c.ID(i))
			switch {
			case slices.Contains(w.Lacking, c.ID(i)):
				lacking = append(lacking, i)
			case known && v.Claim.State == member.Alive && shownAt(c, i, key) != value:
				t.Errorf("seed %d: %s is confirmed, and n%d does not show it", c.seed, key, i)
			}
		}
	}
	c.Step(node, w)
	if _, ok := c.RunUntil(11*time.Second, time.Millisecond, func() bool { return w.Done }); !ok {
		t.Fatalf("seed %d: the wait for %s has no end", c.seed, key)
	}
	return took, lacking
}

func shownAt(c *Cluster, node int, key string) string {
	if m := c.Machine(node); m != nil {
		for e := range m.SharedShown().Below(key) {
			if e.Key() == key && e.Visible() {
				return e.Value()
			}
		}
	}
	return ""
}

// patient returns a cluster whose members are slow to suspect each other, so that a frozen one stays alive.
func patient(t *testing.T, nodes int) *Cluster {
	t.Helper()
	c := newCluster(t, Options{Nodes: nodes, Seed: 1, Timing: core.WAN()})
	c.StartAll(0)
	until(t, c, time.Minute, "full views", c.Full)
	c.Run(30 * time.Second)
	return c
}

func TestAConfirmedWriteIsShownByAllDespiteLoss(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, nodes := range []int{1, 2, 5, 40} {
		// Now and then, losses delay a large value by more than the writer waits. The writer must then name the member.
		warnings := testseed.Median(3, func(seed uint64) (warnings int) {
			c := formed(t, nodes, seed)
			lossy := DefaultNetwork()
			lossy.Loss = 0.05
			c.SetNetwork(lossy)
			for i := range 60 {
				size := []int{10, 10, 10, 3000, 300_000}[i%5]
				if took, lacking := confirmed(t, c, i%2%nodes, fmt.Sprint("k", i%7), fmt.Sprint(i, strings.Repeat("v", size))); lacking != nil {
					t.Logf("%d nodes, write %d of %d bytes: %v are lacking after %v", nodes, i, size, lacking, took)
					warnings++
				}
			}
			if warnings > 10 {
				t.Errorf("%d nodes: %d of 60 writes name a lacking member", nodes, warnings)
			}
			return warnings
		})
		if warnings > 0 {
			t.Errorf("%d nodes: in the median run, %d writes name a lacking member", nodes, warnings)
		}
	}
}

func TestOneFrozenMemberDelaysOneWrite(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, nodes := range []int{3, 40} { // without and with delegates
		c := patient(t, nodes)
		confirmed(t, c, 0, "k", "before")
		c.Pause(2)
		if took, lacking := confirmed(t, c, 0, "k", "first"); took != time.Second || !slices.Equal(lacking, []int{2}) {
			t.Errorf("%d nodes: the first write takes %v, and %v are lacking", nodes, took, lacking)
		}
		for i := range 300 {
			if took, lacking := confirmed(t, c, 0, "k", fmt.Sprint(i)); took > 4*time.Millisecond || !slices.Equal(lacking, []int{2}) {
				t.Fatalf("%d nodes: write %d takes %v, and %v are lacking", nodes, i, took, lacking)
			}
		}
		c.Resume(2)
		for began := c.Now(); ; { // it catches up although writes go on
			if _, lacking := confirmed(t, c, 0, "k", c.Now().String()); lacking == nil {
				break
			}
			if c.Now()-began > 5*time.Second {
				t.Fatalf("%d nodes: the member is still named", nodes)
			}
			c.Run(10 * time.Millisecond)
		}
	}
}

func TestNoWriteWaitsForASuspectOrADeadMember(t *testing.T) {
	t.Parallel()
	c := formed(t, 5, 1)
	c.Pause(4)
	until(t, c, 10*time.Second, "a suspicion", func() bool { return c.StateOf(0, 4) == member.Suspect })
	if took, lacking := confirmed(t, c, 0, "k", "1"); took > 100*time.Millisecond || !slices.Equal(lacking, []int{4}) {
		t.Errorf("with a suspect: %v are lacking after %v", lacking, took)
	}
	until(t, c, time.Minute, "a death", func() bool { return c.StateOf(0, 4) == member.Dead })
	if took, lacking := confirmed(t, c, 0, "k", "2"); took > 10*time.Millisecond || lacking != nil {
		t.Errorf("with a dead member: %v are lacking after %v", lacking, took)
	}
}

func TestTheWaitIsLongerOnSlowLinks(t *testing.T) {
	t.Parallel()
	slow := DefaultNetwork()
	slow.Latency = 600 * time.Millisecond
	c := newCluster(t, Options{Nodes: 3, Seed: 1, Timing: core.WAN(), Network: slow})
	c.StartAll(0)
	c.Run(2 * time.Minute)
	if took, lacking := confirmed(t, c, 0, "k", "v"); took < time.Second || lacking != nil {
		t.Errorf("%v are lacking after %v", lacking, took)
	}
}

// The wait covers a member that has just joined, and writes for which no broadcast had room.
func TestAConfirmationCoversAllEarlierWrites(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	c := newCluster(t, Options{Nodes: 4, Seed: 1})
	for i := range 3 {
		c.Start(i, 0)
	}
	c.Run(10 * time.Second)
	const writes = 6000
	for i := range writes {
		c.Step(0, &core.Write{Change: facts.Change{Key: fmt.Sprint(i), Value: strings.Repeat("v", 1000)}})
	}
	c.Start(3, 0)
	c.RunUntil(time.Second, 100*time.Microsecond, func() bool { return c.Machine(0).Live() == 4 })
	if took, lacking := confirmed(t, c, 0, "last", "v"); lacking != nil {
		t.Fatalf("%v are lacking after %v", lacking, took)
	}
	for node := range 4 {
		for i := range writes {
			if shownAt(c, node, fmt.Sprint(i)) == "" {
				t.Fatalf("n%d lacks write %d", node, i)
			}
		}
	}
}

func TestTheNextMemberOverridesAConfirmedWriteWhateverItsClock(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 4, Seed: 1})
	for i := range 4 {
		l.cluster.Skew(i, time.Duration(i)*-2*time.Second)
	}
	l.Advance(10 * time.Second)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range 24 {
		key, here, there := fmt.Sprint(i), l.Node(i%4).Facts(""), l.Node((i+1)%4).Facts("")
		must(here.Put(t.Context(), key, "old"))
		must(here.Confirm(t.Context()))
		want := ""
		switch i % 3 {
		case 0:
			must(there.Delete(t.Context(), key))
		case 1:
			must(there.DeleteBelow(t.Context(), key))
		default:
			want = "new"
			must(there.Put(t.Context(), key, want))
		}
		must(there.Counter("count").Add(t.Context(), 1))
		must(there.Confirm(t.Context()))
		for j, n := range l.Running() {
			f, _ := n.Facts("").Get(key)
			if count := n.Facts("").Counter("count").Value(); f.Value != want || count != int64(i+1) {
				t.Errorf("round %d: n%d has %q and counts %d", i, j, f.Value, count)
			}
		}
	}
}

func TestAConfirmedWriteCostsAtMostTwiceAPlainOne(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const writes = 10
	c := newCluster(t, Options{Nodes: 1000, Seed: 1})
	c.StartAll(0)
	until(t, c, time.Minute, "full views", c.Full)
	c.Run(5 * time.Second)
	// cost returns the bytes that all nodes send for one write, beyond what they send anyway.
	idle := 0
	cost := func(write func(value string)) int {
		before, end := c.Stats(), c.Now()+2*time.Second
		for i := range writes {
			write(fmt.Sprintf("%0100d", i))
			c.Run(20 * time.Millisecond)
		}
		c.Run(end - c.Now())
		return int(c.Stats().Bytes+c.Stats().FrameBytes-before.Bytes-before.FrameBytes)/writes - idle
	}
	confirmed(t, c, 0, "k", "first") // from now on probes carry roots
	idle = cost(func(string) {})
	plain := cost(func(value string) { c.Step(0, &core.Write{Change: facts.Change{Key: "k", Value: value}}) })
	waited := cost(func(value string) {
		if took, lacking := confirmed(t, c, 0, "k", value); lacking != nil {
			t.Errorf("%v are lacking after %v", lacking, took)
		}
	})
	t.Logf("a plain write costs %d bytes, a confirmed one %d", plain, waited)
	if waited > 2*plain {
		t.Errorf("a confirmed write costs %d bytes, a plain one %d", waited, plain)
	}
}
