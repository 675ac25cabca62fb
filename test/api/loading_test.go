package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/node/seeding"
	"github.com/hearsay-gossip/hearsay/seal"
)

// loadedAfter returns how long a node takes to be loaded, and its last reason before that.
func loadedAfter(t *testing.T, n *Node) (took time.Duration, reason error) {
	t.Helper()
	begun := time.Now()
	for err := range n.Loading(t.Context()) {
		if err == nil {
			break
		}
		reason = err
	}
	return time.Since(begun).Truncate(time.Second), reason
}

func TestHowLongAFirstNodeWaits(t *testing.T) {
	self, gone := []string{addrOf(1).String()}, []string{addrOf(2).String()}
	for name, tt := range map[string]struct {
		seeds, peers, names []string
		want                time.Duration
	}{
		"no seeds":                {},
		"its own seed":            {seeds: self, want: 15 * time.Second},
		"its own seed, and peers": {self, gone, []string{"gone"}, catchup.Patience},
		"peers alone":             {nil, gone, []string{"gone"}, catchup.Patience},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newVirtual(t).start(1, func(c *Config) { c.Seeds, c.Peers, c.PeerNames = tt.seeds, tt.peers, tt.names })
			took, reason := loadedAfter(t, n)
			if took != tt.want {
				t.Errorf("%s: loaded after %v (%v)", name, took, reason)
			}
		})
	}
}

func TestAMemberThatJoinsThroughANodeIsNotItsSeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		start := func(i, seed int) *Node {
			n := v.start(i, func(c *Config) {
				c.Seeds = []string{addrOf(seed).String()}
			})
			n.Loading(t.Context())
			return n
		}
		n := start(2, 1)
		start(3, 2)
		time.Sleep(catchup.Patience / 2)
		for err := range n.Loading(t.Context()) {
			if !errors.Is(err, ErrAlone) {
				t.Errorf("while its seed is down: %v", err)
			}
			break
		}
	})
}

func TestNodesWithTheSameSeedsStartAClusterAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		seeds := func(c *Config) {
			c.Seeds = []string{addrOf(1).String(), addrOf(2).String(), addrOf(3).String()}
		}
		first := v.start(1, seeds, func(c *Config) { c.Epoch = 0 })
		first.Loading(t.Context())
		time.Sleep(20 * time.Second)                                 // its attempts to join are seconds apart by now
		second := v.start(2, seeds, func(c *Config) { c.Epoch = 0 }) // its epoch shows that the first has waited
		second.Loading(t.Context())
		for _, n := range []*Node{first, second} {
			if took, reason := loadedAfter(t, n); took != 0 {
				t.Errorf("%s is loaded after %v: %v", n.Self().Name, took, reason)
			}
		}
	})
}

func TestLoadingEndsWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(2, func(c *Config) { c.Seeds = []string{addrOf(1).String()} })
		time.AfterFunc(time.Second, func() { closeNode(t, n) })
		if took, reason := loadedAfter(t, n); took != time.Second || !errors.Is(reason, ErrClosed) {
			t.Errorf("ended after %v: %v", took, reason)
		}
	})
}

func TestAWriteMakesNoClusterOfNodesWithAnOldKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, old := newVirtual(t), seal.DevRing("test")
		v.start(1, func(c *Config) { c.Seeds, c.Ring = nil, seal.RingOf(old.Cluster(), seal.Key{1}) })
		var n *Node
		for i := 2; i <= 3; i++ {
			n = v.start(i, func(c *Config) {
				c.Seeds, c.Ring = []string{addrOf(1).String(), addrOf(2).String()}, old
			})
			n.Loading(t.Context())
			time.Sleep(time.Second)
		}
		if _, err := n.Facts("").Put(t.Context(), "k", "v"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * catchup.Patience)
		for err := range n.Loading(t.Context()) {
			if !errors.Is(err, catchup.ErrRefused) {
				t.Errorf("the reason is %v", err)
			}
			break
		}
	})
}

func TestAReadyNodeHasTheFactsOfItsCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		const keys = 500
		first := v.start(1)
		for i := range keys {
			if _, err := first.Facts("").Put(t.Context(), fmt.Sprint(i), "v"); err != nil {
				t.Fatal(err)
			}
		}
		var waiting sync.WaitGroup
		for i := 2; i <= 10; i++ {
			n := v.start(i)
			waiting.Go(func() {
				err, has := n.WaitReady(t.Context()), 0
				for range n.Facts("").All() {
					has++
				}
				if err != nil || n.Ready() != nil || has != keys {
					t.Errorf("%s is ready with %d keys: %v", n.Self().Name, has, err)
				}
			})
		}
		waiting.Wait()
	})
}

func TestWaitReadySaysWhyItHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := n.WaitReady(ctx); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, ErrAlone) {
			t.Errorf("without its seed: %v", err)
		}
		closeNode(t, n)
		if err := n.WaitReady(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("closed: %v", err)
		}
	})
}

func TestANodeWhoseSeedHasNoAddressIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, resolver := newVirtual(t), new(switchedResolver)
		if _, err := v.start(1).Facts("").Put(t.Context(), "mode", "tuned"); err != nil {
			t.Fatal(err)
		}
		resolver.use(failingResolver{&net.DNSError{Err: "no such host", IsNotFound: true}})
		n := v.start(2, func(c *Config) { c.Seeds, c.Resolver = []string{"seed.example"}, resolver })
		ctx, cancel := context.WithTimeout(t.Context(), 3*catchup.Patience)
		defer cancel()
		if err := n.WaitReady(ctx); !errors.Is(err, catchup.ErrNoName) || !strings.Contains(err.Error(), "no such host") {
			t.Fatalf("WaitReady = %v, want the reason with the name", err)
		}
		for err := range n.Loading(t.Context()) {
			if problem := n.Stats().JoinProblem; !errors.Is(err, catchup.ErrNoName) || n.Ready() == nil || !strings.Contains(problem, "no such host") {
				t.Errorf("loading: %v, ready: %v, problem: %q", err, n.Ready(), problem)
			}
			break
		}
		resolver.use(fakeResolver{"seed.example": {addrOf(1).Addr().String()}})
		_, _ = loadedAfter(t, n) // the reasons before that do not matter
		if _, found := n.Facts("").Get("mode"); !found || n.Stats().JoinProblem != "" {
			t.Errorf("once the name exists, the key is found: %v, with the problem %q", found, n.Stats().JoinProblem)
		}
	})
}

func TestOneLiveSeedAmongSixtyDeadOnesIsFoundInSeconds(t *testing.T) {
	for _, silent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			v, seeds := newVirtual(t), []string{addrOf(1).String()}
			for i := 100; i < 160; i++ {
				seeds = append(seeds, addrOf(i).String())
				if silent { // it never accepts
					place, err := v.network.Listen(addrOf(i))
					if err != nil {
						t.Fatal(err)
					}
					defer place.Close()
				}
			}
			v.start(1, func(c *Config) { c.Seeds = nil })
			for i := 2; i < 6; i++ {
				begun := time.Now()
				err := v.start(i, func(c *Config) { c.Seeds = seeds }).WaitReady(t.Context())
				if took := time.Since(begun); err != nil || took >= 4*seeding.MoreAfter {
					t.Errorf("silent: %v; ready after %v: %v", silent, took, err)
				}
			}
		})
	}
}
