package driver

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// startWithSeed starts the i-th node with another as its only seed.
func startWithSeed(t *testing.T, network *mem.Network, i, seed int) *Driver {
	t.Helper()
	on, err := network.Listen(addrOf(i))
	if err != nil {
		t.Fatal(err)
	}
	cfg := config(i, on)
	cfg.Seeds = []string{addrOf(seed).String()}
	n, err := New(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	n.Start(nil)
	t.Cleanup(func() { _ = n.Close() })
	return n
}

func TestQuietNodesDoNotLoadFromEachOtherWhileTheirSeedIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork(mem.Options{})
		a := startWithSeed(t, network, 2, 1)
		time.Sleep(time.Second)
		b := startWithSeed(t, network, 3, 2)
		time.Sleep(2 * time.Second)
		c := startWithSeed(t, network, 4, 3)
		time.Sleep(10 * time.Second)
		for i, n := range []*Driver{a, b, c} {
			if s := n.AskLoading(); s.Err == nil {
				t.Errorf("node %d is loaded: %+v", i+2, s.Status)
			}
		}
	})
}

func TestANodeThatOnlyJoinsPublishesNothingUntilItIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork(mem.Options{})
		first, _ := start(t, network, 1)
		n := startWithSeed(t, network, 2, 1)
		published := func() (found bool) {
			time.Sleep(10 * time.Second)
			first.Read(func(l *Loop) { _, found = l.Machine.Meta(n.Members().Self().ID, catchup.SavedKey) })
			return found
		}
		if published() {
			t.Error("it has published its state")
		}
		if err := n.AskLoading().Err; err != nil || !published() {
			t.Errorf("it says %v, or has not published that", err)
		}
	})
}
