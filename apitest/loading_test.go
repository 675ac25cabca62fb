package apitest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/loading"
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

func TestAFirstNodeWaitsOnlyForPeersThatItRemembers(t *testing.T) {
	self, gone := []string{addrOf(1).String()}, []string{addrOf(2).String()}
	for name, tt := range map[string]struct {
		seeds, peers, names []string
		want                time.Duration
	}{
		"no seeds":                {},
		"its own seed":            {seeds: self},
		"its own seed, and peers": {self, gone, []string{"gone"}, loading.Patience},
		"peers alone":             {nil, gone, []string{"gone"}, loading.Patience},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newVirtual(t).start(1, func(c *Config) { c.Seeds, c.Peers, c.PeerNames = tt.seeds, tt.peers, tt.names })
			took, reason := loadedAfter(t, n)
			if _, marked := n.Meta().Get(loading.Key); took != tt.want || marked {
				t.Errorf("%s: loaded after %v (%v), marked: %v", name, took, reason, marked)
			}
		})
	}
}

func TestAMemberThatJoinsThroughANodeIsNotItsSeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		start := func(i, seed int) *Node {
			n := v.start(i, func(c *Config) {
				c.Seeds, c.Meta = []string{addrOf(seed).String()}, map[string][]byte{loading.Key: []byte(loading.Searching)}
			})
			n.Loading(t.Context())
			return n
		}
		n := start(2, 1)
		start(3, 2)
		time.Sleep(loading.Patience / 2)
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
			c.Meta = map[string][]byte{loading.Key: []byte(loading.Searching)}
		}
		first := v.start(1, seeds)
		first.Loading(t.Context())
		time.Sleep(20 * time.Second) // its attempts to join are seconds apart by now
		second := v.start(2, seeds)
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
				c.Meta = map[string][]byte{loading.Key: []byte(loading.Searching)}
			})
			n.Loading(t.Context())
			time.Sleep(time.Second)
		}
		if _, err := n.Facts("").Put(t.Context(), "k", "v"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * loading.Patience)
		for err := range n.Loading(t.Context()) {
			if !errors.Is(err, loading.ErrRefused) {
				t.Errorf("the reason is %v", err)
			}
			break
		}
	})
}
