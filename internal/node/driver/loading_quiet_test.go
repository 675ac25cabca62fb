package driver

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestANodeThatOnlyJoinsPublishesNothingUntilItIsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork(mem.Options{})
		first, _ := start(t, network, 1)
		on, err := network.Listen(addrOf(2))
		if err != nil {
			t.Fatal(err)
		}
		cfg := config(2, on)
		cfg.Seeds = []string{addrOf(1).String()}
		n, err := New(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		n.Start(nil)
		defer func() { _ = n.Close() }()
		published := func() (found bool) {
			time.Sleep(10 * time.Second)
			first.Read(func(l *Loop) { _, found = l.Machine.Meta(cfg.Identity.ID(), catchup.SavedKey) })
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
