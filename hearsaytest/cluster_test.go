package hearsaytest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestExample(t *testing.T) { testReportsResume(t) }

func echo(ctx context.Context, _ int, node *hearsay.Node) {
	node.HandleQueries(ctx, "echo", func(context.Context, hearsay.Question) ([]byte, error) { return nil, nil })
}

// ask sends a request of some size, and returns how long it takes.
func ask(c *hearsaytest.Cluster, from, to, size int) (time.Duration, error) {
	began := time.Now()
	_, err := c.Node(from).Request(context.Background(), c.Node(to).Self().ID, "echo", make([]byte, size))
	return time.Since(began), err
}

func awaitState(c *hearsaytest.Cluster, id member.NodeID, want member.State) {
	c.Await(fmt.Sprint("node 0 to list the member as ", want), func() bool {
		m, _ := c.Node(0).LookupID(id)
		return m.State == want
	})
}

func TestAProgramCanUseItsNodeWhileItStopsButNotAfterACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var farewells []error
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 4, Program: func(ctx context.Context, i int, node *hearsay.Node) {
			if i == 1 {
				<-ctx.Done()
				seed, _ := node.Lookup("n0")
				farewells = append(farewells, node.Send(context.Background(), seed.ID, "farewell", nil))
			}
		}})
		first := c.Node(1).Self().ID
		if err := c.Stop(1); err != nil {
			t.Fatal(err)
		}
		awaitState(c, first, member.Left)
		second := c.Start(1).Self().ID
		awaitState(c, second, member.Alive)
		c.Crash(1)
		awaitState(c, second, member.Dead)
		if len(farewells) != 2 || farewells[0] != nil || !errors.Is(farewells[1], hearsay.ErrClosed) {
			t.Errorf("the farewells ended with %v", farewells)
		}
		if first == second || !slices.Equal(c.Running(), []int{0, 2, 3}) {
			t.Errorf("the runs were %v and %v, and %v still run", first, second, c.Running())
		}
	})
}

func TestACrashKeepsOnlyWhatWasSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dir string
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1, Disks: true, Program: func(ctx context.Context, _ int, _ *hearsay.Node) {
			<-ctx.Done()
			if err := os.WriteFile(filepath.Join(dir, "goodbye"), nil, 0o600); err != nil {
				t.Error(err)
			}
		}})
		dir = c.Dir(0)
		id := c.Node(0).Self().ID
		_, err := c.Node(0).Facts("test").Put(t.Context(), "saved", "v")
		if err = errors.Join(err, c.Node(0).Sync(t.Context())); err != nil {
			t.Fatal(err)
		}
		c.Crash(0)
		_, err = os.Stat(filepath.Join(dir, "goodbye"))
		if _, found := c.Start(0).Facts("test").Get("saved"); !found || err == nil || c.Node(0).Self().ID != id {
			t.Errorf("after a crash: the key is there: %t, the program's last file: %v", found, err)
		}
		err = c.Restart(0)
		if _, errFile := os.Stat(filepath.Join(dir, "goodbye")); err != nil || errFile != nil {
			t.Errorf("after a restart: %v, %v", err, errFile)
		}
	})
}

func TestACrashedNodeSendsNoLastWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		c.Partition([]int{1})
		for _, key := range []string{"first", "queued"} {
			if _, err := c.Node(1).Facts("test").Put(t.Context(), key, "v"); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		c.Heal()
		c.Crash(1)
		time.Sleep(10 * time.Second)
		if _, found := c.Node(0).Facts("test").Get("queued"); found {
			t.Error("the write has left the node after its crash")
		}
	})
}

func TestAPartitionAlsoCutsOpenStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3, Program: echo})
		expect := func(from, to int, want bool) {
			t.Helper()
			for _, size := range []int{100_000, 1} {
				if _, err := ask(c, from, to, size); (err == nil) != want {
					t.Fatalf("%d bytes from node %d to node %d: %v", size, from, to, err)
				}
			}
		}
		expect(0, 2, true)
		c.Partition([]int{2})
		expect(0, 2, false)
		added := c.Add()
		c.Await("the new node", func() bool { return c.Node(added).Ready() == nil })
		expect(added, 0, true)
		c.Heal()
		c.Await("all members", func() bool { return c.Node(0).Stats().Alive == 4 && c.Node(2).Stats().Alive == 4 })
		expect(0, 2, true)
	})
}

func TestLatencyAndLossApplyToTheGivenNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3, Program: echo, Latency: 5 * time.Millisecond})
		c.SetLatency(20*time.Millisecond, 2)
		for to, want := range map[int]time.Duration{1: 10 * time.Millisecond, 2: 40 * time.Millisecond} {
			for _, size := range []int{1, 10_000} {
				if took, err := ask(c, 0, to, size); err != nil || took < want || (size == 1 && took > want) {
					t.Errorf("%d bytes to node %d took %v, and a round trip %v; error %v", size, to, took, want, err)
				}
			}
		}
		c.SetLoss(0.5, 2)
		var got [3]int
		for to := 1; to < 3; to++ {
			c.Node(to).Handle(t.Context(), "t", func(context.Context, hearsay.Message) { got[to]++ })
			for range 200 {
				if err := c.Node(0).SendUnreliable(c.Node(to).Self().ID, "t", make([]byte, 800)); err != nil {
					t.Fatal(err)
				}
			}
		}
		synctest.Sleep(time.Second)
		if got[1] != 200 || got[2] < 50 || got[2] > 150 {
			t.Errorf("of 200 datagrams each, %v arrived", got[1:])
		}
	})
}

func TestNodesCanEndAndStartTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 4, Disks: true})
		var all sync.WaitGroup
		for i := range c.Len() {
			all.Go(func() {
				if i%2 == 0 {
					c.Crash(i)
				}
				_ = c.Restart(i) // a goodbye may find nobody
			})
		}
		all.Wait()
		c.Await("all members", func() bool { return c.Node(0).Stats().Alive == 4 })
	})
}

// recorder keeps the failures of a test.
type recorder struct {
	testing.TB
	failures strings.Builder
}

func (r *recorder) Errorf(format string, args ...any) { fmt.Fprintf(&r.failures, format, args...) }

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

func TestMisuseFailsTheTest(t *testing.T) {
	for want, misuse := range map[string]func(*hearsaytest.Cluster){
		"there is no node 1":    func(c *hearsaytest.Cluster) { c.Crash(1) },
		"it runs":               func(c *hearsaytest.Cluster) { c.Start(0) },
		"listed twice":          func(c *hearsaytest.Cluster) { c.Partition([]int{0}, []int{0}) },
		"want 0 to 1":           func(c *hearsaytest.Cluster) { c.SetLoss(5) },
		"it is down":            func(c *hearsaytest.Cluster) { _ = c.Node(0).Close(); c.Freeze(0, time.Second) },
		"is negative":           func(c *hearsaytest.Cluster) { c.SetLatency(-1) },
		"waited 2m0s for never": func(c *hearsaytest.Cluster) { c.Await("never", func() bool { return false }) },
		"has not returned":      func(c *hearsaytest.Cluster) { _ = c.Stop(0) },
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &recorder{TB: t}
			c := hearsaytest.New(r, hearsaytest.Options{Nodes: 1, Program: func(context.Context, int, *hearsay.Node) { <-t.Context().Done() }})
			var call sync.WaitGroup
			call.Go(func() { misuse(c) })
			call.Wait()
			if !strings.Contains(r.failures.String(), want) {
				t.Errorf("got %q, want %q", r.failures.String(), want)
			}
		})
	}
}
