package api

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// durableCluster returns a cluster with a key, whose nodes have data directories and no seeds but node 0.
func durableCluster(t *testing.T, nodes int) *hearsaytest.Cluster {
	t.Helper()
	c := hearsaytest.New(t, hearsaytest.Options{Nodes: nodes, Disks: true, Config: func(i int, cfg *Config) {
		cfg.Seeds = cfg.Seeds[:min(len(cfg.Seeds), i, 1)]
	}})
	putKey(t, c.Node(0), "mode")
	time.Sleep(10 * time.Second)
	return c
}

// restartReady restarts a node, and waits until it is ready and has had the time to compare its data.
func restartReady(t *testing.T, c *hearsaytest.Cluster, i int) *Node {
	t.Helper()
	mustSucceed(t, c.Restart(i))
	mustSucceed(t, c.Node(i).WaitReady(t.Context()))
	synctest.Sleep(5 * time.Second)
	return c.Node(i)
}

func wantStale(t *testing.T, when string, n *Node, want bool) {
	t.Helper()
	if f := n.Freshness(); (f.Age > 0) != want {
		t.Errorf("%s: the cause of staleness is %q", when, f.Cause)
	}
}

func TestARestartedNodeIsStaleUntilNoFormerPeerCounts(t *testing.T) {
	testsize.Medium(t)
	retire := func(t *testing.T, c *hearsaytest.Cluster) {
		t.Helper()
		mustSucceed(t, c.Node(0).Retire(t.Context(), "n1"))
		wantStale(t, "with one peer left", c.Node(0), true)
		mustSucceed(t, c.Node(0).Retire(t.Context(), c.Node(2).Self().ID.String()))
	}
	bootstrap := func(t *testing.T, c *hearsaytest.Cluster) { mustSucceed(t, c.Node(0).Bootstrap(t.Context())) }
	for name, tt := range map[string]struct {
		crash bool
		cure  func(*testing.T, *hearsaytest.Cluster)
	}{
		"left, and retired":         {false, retire},
		"crashed, and retired":      {true, retire},
		"left, and bootstrapped":    {false, bootstrap},
		"crashed, and bootstrapped": {true, bootstrap},
		"left an hour ago": {false, func(t *testing.T, c *hearsaytest.Cluster) {
			time.Sleep(40 * time.Minute)
			mustSucceed(t, c.Stop(0))
			time.Sleep(2 * time.Hour)
			c.Start(0)
			time.Sleep(19 * time.Minute)
			wantStale(t, "after 59 minutes of running", c.Node(0), true)
			time.Sleep(time.Minute)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := durableCluster(t, 3)
				for _, i := range []int{1, 2, 0} {
					if tt.crash {
						c.Crash(i)
					} else {
						mustSucceed(t, c.Stop(i))
					}
				}
				wantStale(t, "after a restart", restartReady(t, c, 0), true)
				tt.cure(t, c)
				synctest.Sleep(time.Second)
				wantStale(t, "after the cure", c.Node(0), false)
				wantStale(t, "after another restart", restartReady(t, c, 0), false)

				mustSucceed(t, c.Start(1).WaitReady(t.Context()), c.Stop(1))
				wantStale(t, "after it has had a peer again", restartReady(t, c, 0), true)
				c.Start(1)
				synctest.Sleep(10 * time.Second)
				wantStale(t, "after that peer has returned", c.Node(0), false)
			})
		})
	}
}

func TestANewMemberDoesNotConfirmTheDataOfARestartedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := durableCluster(t, 2)
		mustSucceed(t, c.Stop(1))
		restartReady(t, c, 0)
		newcomer := c.Node(c.Add())
		synctest.Sleep(10 * time.Second)
		wantStale(t, "the restarted node", c.Node(0), true)
		wantStale(t, "the new member", newcomer, true)
	})
}

func TestARebuiltPeerDoesNotConfirmTheDataOfARestartedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Disks: true, Config: func(i int, cfg *Config) {
			cfg.Seeds = cfg.Seeds[:min(len(cfg.Seeds), i, 1)]
			if i == 2 {
				cfg.Name = "n1"
			}
		}})
		time.Sleep(10 * time.Second)
		mustSucceed(t, c.Stop(0), c.Stop(1))
		n := c.Start(0)
		c.Add()
		synctest.Sleep(time.Minute)
		wantStale(t, "beside the rebuilt peer", n, true)
		mustSucceed(t, n.Retire(t.Context(), "n1"))
		synctest.Sleep(10 * time.Second)
		wantStale(t, "after the old peer was retired", n, false)
		if err := n.Retire(t.Context(), "n1"); !errors.Is(err, ErrNotDead) {
			t.Errorf("Retire of the rebuilt peer = %v", err)
		}
	})
}

func TestANodeWithoutSeedsSaysThatItWaitsForItsPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := durableCluster(t, 2)
		c.Crash(1)
		c.Crash(0)
		n := c.Start(0)
		synctest.Sleep(time.Second)
		err := n.Ready()
		if !errors.Is(err, ErrAlone) || strings.Contains(err.Error(), "seed") || !strings.Contains(err.Error(), "30s") {
			t.Errorf("the reason is %q", err)
		}
		if problem := n.Stats().JoinProblem; problem != "" {
			t.Errorf("the problem of its seeds is %q", problem)
		}
	})
}

func wantDown(t *testing.T, when string, n *Node, want ...string) {
	t.Helper()
	stats := n.Stats()
	var names []string
	for _, m := range stats.Down {
		names = append(names, m.Name)
	}
	if !slices.Equal(names, want) || stats.Dead != len(want) {
		t.Errorf("%s: %s counts %d dead members, and %v are down; want %v", when, n.Self().Name, stats.Dead, names, want)
	}
}

func TestAPeerThatDoesNotReturnIsDownUntilItIsRetired(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := durableCluster(t, 3)
		for i := range 3 {
			c.Crash(i)
		}
		c.Start(0)
		c.Start(1)
		synctest.Sleep(40 * time.Second)
		wantDown(t, "after the power failure", c.Node(0), "n2")
		wantDown(t, "after a rolling restart", restartReady(t, c, 1), "n2")
		mustSucceed(t, c.Node(1).Retire(t.Context(), "n2"))
		wantDown(t, "after its retirement", c.Node(1))
		wantDown(t, "after another restart", restartReady(t, c, 1))
		c.Start(2)
		synctest.Sleep(5 * time.Second)
		wantDown(t, "after its return", c.Node(0))
	})
}

func TestAPeerThatARunningClusterHasForgottenIsNotDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3, Disks: true, Config: func(_ int, cfg *Config) {
			cfg.Timing = LAN().Timing
			cfg.Timing.LeftRetention = time.Minute
		}})
		time.Sleep(10 * time.Second)
		mustSucceed(t, c.Stop(1), c.Stop(2))
		time.Sleep(2 * time.Minute)
		mustSucceed(t, c.Start(1).WaitReady(t.Context()))
		wantDown(t, "after a long absence", c.Node(1))
	})
}

func TestReplacingMembersDoesNotChangeWhichSideIsTheSmallerOne(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 9, Disks: true})
		mustSucceed(t, c.Stop(7), c.Stop(8))
		time.Sleep(2 * time.Minute)
		c.Partition([]int{0, 1, 2, 7, 8})
		time.Sleep(2 * time.Minute)
		for i := 1; i <= 2; i++ {
			mustSucceed(t, c.Start(6+i).WaitReady(t.Context()), c.Stop(i))
			time.Sleep(10 * time.Second)
		}
		for _, i := range []int{0, 7, 8} {
			wantStale(t, "on the smaller side", c.Node(i), true)
		}
		restartReady(t, c, 3)
		mustSucceed(t, c.Stop(4))
		time.Sleep(10 * time.Second)
		for _, i := range []int{3, 5, 6} {
			wantStale(t, "during a rolling restart of the larger side", c.Node(i), false)
		}
	})
}
