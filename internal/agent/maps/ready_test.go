package maps

import (
	"io/fs"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// restart makes a node the youngest of its cluster.
func restart(t *testing.T, c *hearsaytest.Cluster, i int) {
	t.Helper()
	time.Sleep(time.Second)
	if err := c.Restart(i); err != nil {
		t.Fatal(err)
	}
	time.Sleep(10 * time.Second)
}

func TestAMapHoldsTheAgentBackUntilItHasFirstSettled(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Disks: true})
		c.SetLatency(10 * time.Millisecond)
		start := func(i int, isServedElsewhere bool) *Maps {
			restart(t, c, i)
			s := Start(c.Node(i), []Config{{Name: "m"}})
			t.Cleanup(s.StopOpening)
			if got := s.Unsettled(); len(got) != 1 || got[0].ServedElsewhere != isServedElsewhere {
				t.Errorf("at its start, agent %d waits for %+v", i, got)
			}
			time.Sleep(time.Minute)
			if got := s.Unsettled(); len(got) > 0 {
				t.Errorf("later, agent %d waits for %+v", i, got)
			}
			return s
		}
		first := start(0, false)
		start(1, true)
		if err := first.Close(); err != nil || len(first.Unsettled()) > 0 {
			t.Errorf("Close returns %v, and the agent then waits for %+v", err, first.Unsettled())
		}
		if read := start(0, true).shares[0].read.Load(); read == 0 {
			t.Error("the reading of files is no progress")
		}
	})
}

func TestAMapThatFailsOrStallsLetsTheAgentGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Start(hearsaytest.New(t, hearsaytest.Options{Nodes: 1}).Node(0), nil)
		defer s.StopOpening()
		s.addShare(fs.ErrPermission)
		s.addShare(nil)
		slow := s.shares[1]
		go s.watchStartup(slow)
		for range 3 {
			slow.read.Add(1)
			time.Sleep(stallLimit - time.Minute)
			if got := s.Unsettled(); len(got) != 1 {
				t.Fatalf("while it reads, the agent waits for %+v", got)
			}
		}
		time.Sleep(2 * time.Minute)
		for range 2 { // later progress does not make it unready again
			if got := s.Unsettled(); len(got) > 0 {
				t.Errorf("after a stall, the agent waits for %+v", got)
			}
			slow.read.Add(1)
		}
	})
}

// After a stop of all, a probe with unless-last has passed. It must not begin to fail when the first of the others serves.
func TestAnAgentThatWasTheLastMemberStaysSo(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		restart(t, c, 0)
		s := Start(c.Node(0), nil)
		s.addShare(nil)
		s.Unsettled()
		defer Start(c.Node(1), []Config{{Name: "m"}}).StopOpening()
		time.Sleep(time.Minute)
		if got := s.Unsettled(); !s.isServedElsewhere("m") || len(got) != 1 || got[0].ServedElsewhere {
			t.Errorf("%+v", got)
		}
	})
}

// Members serve before their shards have stopped moving. If each agent waited for that because of the others, none would pass its probe.
func TestOfAgentsThatAllWaitOneIsTheLast(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		restart(t, c, 0)
		for i := range 3 {
			defer Start(c.Node(i), []Config{{Name: "m"}}).StopOpening()
		}
		time.Sleep(10 * time.Second)
		var passing []int
		for i := range 3 {
			s := Start(c.Node(i), nil)
			s.addShare(nil)
			if !s.Unsettled()[0].ServedElsewhere {
				passing = append(passing, i)
			}
		}
		if len(passing) != 1 || passing[0] == 0 {
			t.Errorf("the agents %v pass, want one of the two older ones", passing)
		}
	})
}
