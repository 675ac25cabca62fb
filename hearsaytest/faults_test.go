package hearsaytest_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/member"
)

// connect returns the two ends of a new connection.
func connect(t *testing.T, c *hearsaytest.Cluster, from, to int) (near, far net.Conn) {
	t.Helper()
	listener, err := c.Node(to).Listen("test")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if near, err = c.Node(from).Dial(t.Context(), c.Node(to).Self().ID, "test"); err != nil {
		t.Fatal(err)
	}
	if far, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	return near, far
}

// arrives reports whether a byte can be read within a second.
func arrives(conn net.Conn) bool {
	_ = conn.SetReadDeadline(time.Now().Add(time.Second))
	_, err := conn.Read(make([]byte, 1))
	return err == nil
}

// passes reports whether a byte gets from one end to the other within a second.
func passes(from, to net.Conn) bool {
	_, err := from.Write([]byte{1})
	return err == nil && arrives(to)
}

// datagramPasses reports whether an unreliable message gets from one node to another.
func datagramPasses(t *testing.T, c *hearsaytest.Cluster, from, to int) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	got := make(chan bool, 1)
	c.Node(to).Handle(ctx, "t", func(context.Context, hearsay.Message) { got <- true })
	if err := c.Node(from).SendUnreliable(c.Node(to).Self().ID, "t", nil); err != nil {
		t.Fatal(err)
	}
	<-ctx.Done()
	return len(got) > 0
}

func TestCutsActOnTheirDirectionsUntilTheyHeal(t *testing.T) {
	for _, both := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
			near, far := connect(t, c, 0, 1)
			near2, far2 := connect(t, c, 0, 2)
			if both {
				c.CutLink(0, 1)
			} else {
				c.CutOneWay(0, 1)
			}
			want := [3]bool{false, !both, true}
			if got := [3]bool{datagramPasses(t, c, 0, 1), datagramPasses(t, c, 1, 0), datagramPasses(t, c, 0, 2)}; got != want {
				t.Errorf("datagrams pass: %v, want %v", got, want)
			}
			if got := [3]bool{passes(near, far), passes(far, near), passes(near2, far2)}; got != want {
				t.Errorf("bytes pass: %v, want %v", got, want)
			}
			if _, err := c.Node(1).Dial(t.Context(), c.Node(0).Self().ID, "test"); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("a dial ends with %v", err)
			}
			c.Heal()
			if !arrives(far) {
				t.Error("the byte that has waited is lost")
			}
		})
	}
}

func TestDistantZonesHaveTheirLatencyAndAWindowOfMegabytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const latency = 80 * time.Millisecond
		zones := []string{"a", "a", "b"}
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3, Program: echo, Config: func(i int, cfg *hearsay.Config) { cfg.Zone = zones[i] }})
		c.SetZoneLatency(latency, "b", "a")
		for to, want := range map[int]time.Duration{1: 2 * time.Millisecond, 2: 2 * latency} {
			if took, err := ask(c, 0, to, 1); err != nil || took != want {
				t.Errorf("a request to node %d took %v, want %v; error %v", to, took, want, err)
			}
		}
		near, far := connect(t, c, 2, 0)
		began, data := time.Now(), make([]byte, 3<<20)
		_, errWrite := near.Write(data)
		_, errRead := io.ReadFull(far, data)
		if err := errors.Join(errWrite, errRead); err != nil || time.Since(began) != latency {
			t.Errorf("3 MiB took %v; error %v", time.Since(began), err)
		}
	})
}

func TestAFrozenNodeGetsWhatHasWaitedForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3, Program: echo})
		near, far := connect(t, c, 0, 1)
		c.Freeze(1, 500*time.Millisecond)
		if took, err := ask(c, 0, 1, 1); err != nil || took < 500*time.Millisecond || took > 510*time.Millisecond {
			t.Errorf("a request took %v; error %v", took, err)
		}
		c.Freeze(1, time.Hour)
		if passes(near, far) || passes(far, near) {
			t.Error("bytes pass")
		}
		c.Freeze(1, 0)
		if !arrives(far) || !arrives(near) {
			t.Error("the bytes that have waited are lost")
		}
	})
}

func TestAFrozenNodeIsDeclaredDeadAndAccusesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		id := c.Node(1).Self().ID
		c.Freeze(1, time.Minute)
		synctest.Sleep(59 * time.Second)
		if m, _ := c.Node(0).LookupID(id); m.State != member.Dead || m.Crashed {
			t.Errorf("it is listed as %v, crashed: %t", m.State, m.Crashed)
		}
		for _, m := range c.Node(1).Members() {
			if m.State != member.Alive {
				t.Errorf("it lists %s as %v", m.Name, m.State)
			}
		}
		awaitState(c, id, member.Alive)
		for i := range c.Len() {
			c.Freeze(i, 100*time.Hour)
		}
		synctest.Sleep(2 * time.Second)
		began := time.Now()
		c.Crash(0)
		_ = c.Stop(1) // its goodbye finds nobody
		if took := time.Since(began); took > time.Minute {
			t.Errorf("ending frozen nodes took %v", took)
		}
	})
}

func TestANodeCanCrashAndStartWhileTheTestWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Disks: true})
		for range 3 {
			for _, act := range []func(){func() { c.Crash(1) }, func() { c.Start(1) }} {
				var acting sync.WaitGroup
				acting.Go(act)
				synctest.Wait()
				acting.Wait()
			}
		}
		if len(c.Running()) != 2 {
			t.Errorf("nodes %v run", c.Running())
		}
	})
}
