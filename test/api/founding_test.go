package api

import (
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
)

// unloaded returns why a node is not loaded now.
func unloaded(t *testing.T, n *Node) (err error) {
	t.Helper()
	for err = range n.Loading(t.Context()) {
		break
	}
	return err
}

func putKey(t *testing.T, n *Node, key string) {
	t.Helper()
	if _, err := n.Facts("").Put(t.Context(), key, "v"); err != nil {
		t.Fatal(err)
	}
}

func TestTheFirstCallOfReadyNeedsNoEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		time.Sleep(time.Second)
		for _, n := range nodes {
			if err := n.Ready(); err != nil || len(n.MetaOf(nodes[0].Self().ID)) > 1 {
				t.Errorf("%s: %v, with the metadata %q", n.Self().Name, err, n.MetaOf(nodes[0].Self().ID))
			}
		}
	})
}

func TestAWriteAndARestartFoundNoCluster(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		restart := func(n *Node) *Node {
			if n != nil {
				closeNode(t, n)
			}
			return v.start(2, func(c *Config) {
				c.Seeds, c.Resolver = []string{"misspelt.example"}, failingResolver{&net.DNSError{IsNotFound: true}}
				c.DataDir, c.Epoch = dir, 0
			})
		}
		n := restart(nil)
		putKey(t, n, "own")
		n = restart(n)
		time.Sleep(3 * catchup.Patience)
		if err := unloaded(t, n); !errors.Is(err, catchup.ErrNoName) || !strings.Contains(err.Error(), "Bootstrap") {
			t.Fatalf("after the restart: %v", err)
		}
		if err := n.Bootstrap(t.Context()); err != nil || unloaded(t, n) != nil || n.Freshness().Age > 0 {
			t.Fatalf("bootstrap: %v, then %v and %+v", err, unloaded(t, n), n.Freshness())
		}
		n = restart(n)
		if took, reason := loadedAfter(t, n); took != 0 {
			t.Errorf("once it has been loaded, a start takes %v: %v", took, reason)
		}
	})
}

func TestNewNodesWaitForASilentSeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		place, err := v.network.Listen(addrOf(1)) // it never accepts
		if err != nil {
			t.Fatal(err)
		}
		defer place.Close()
		seeds := func(c *Config) { c.Seeds = []string{addrOf(1).String(), addrOf(2).String(), addrOf(3).String()} }
		v.start(2, seeds)
		if took, reason := loadedAfter(t, v.start(3, seeds)); took != catchup.Patience {
			t.Errorf("loaded after %v: %v", took, reason)
		}
	})
}

func TestNewNodesDoNotWaitForManySeedsThatRefuse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		var all []string
		for i := 1; i <= 20; i++ {
			all = append(all, addrOf(i).String())
		}
		v.start(1, func(c *Config) { c.Seeds = all })
		n, began := v.start(2, func(c *Config) { c.Seeds = all }), time.Now()
		v.await("the other node", func() bool { return n.Stats().Alive == 2 })
		if _, reason := loadedAfter(t, n); time.Since(began) > 16*time.Second { // the wait of any first start
			t.Errorf("loaded after %v: %v", time.Since(began), reason)
		}
	})
}

func TestOnlyTheNewcomerWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		newcomer := v.start(3, func(c *Config) { c.Seeds = nil })
		putKey(t, newcomer, "old")
		time.Sleep(time.Second)
		members := v.cluster(2)
		mustSucceed(t, members[0].WaitReady(t.Context()), members[1].WaitReady(t.Context()))
		putKey(t, members[0], "new")
		time.Sleep(time.Second)
		for _, n := range members {
			go func() {
				if n.WaitUnloaded(t.Context()) {
					t.Errorf("%s waits for the newcomer", n.Self().Name)
				}
			}()
		}
		joinAndRead(t, newcomer, 1, "new")
		v.await("the newcomer's key", func() bool {
			_, has := members[1].Facts("").Get("old")
			return has
		})
	})
}

func joinAndRead(t *testing.T, n *Node, contact int, key string) {
	t.Helper()
	_, err := n.Join(t.Context(), addrOf(contact).String())
	if err = errors.Join(err, n.WaitReady(t.Context())); err != nil {
		t.Fatal(err)
	}
	if _, has := n.Facts("").Get(key); !has {
		t.Errorf("%s is ready without the key %q", n.Self().Name, key)
	}
}

func TestAfterAJoinWaitReadyReturnsWithTheDataOfTheContact(t *testing.T) {
	for size := 1; size <= 2; size++ {
		synctest.Test(t, func(t *testing.T) {
			v := newVirtual(t)
			worker := v.cluster(size)[0]
			time.Sleep(time.Second)
			putKey(t, v.start(3, func(c *Config) { c.Seeds = nil }), "mode")
			joinAndRead(t, worker, 3, "mode")
		})
	}
}

func TestAJoinTakesOneStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		joiner := newVirtual(t).cluster(2)[1]
		time.Sleep(10 * time.Second)
		if opened := joiner.Stats().StreamsOpened; opened != 1 {
			t.Errorf("%d streams", opened)
		}
	})
}
