package rotation

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestAProgramWithADataDirectoryGetsAKeyThatItMissed(t *testing.T) {
	testsize.Medium(t)
	t.Run("no memo", func(t *testing.T) {
		missKeys(t, Config{Restart: func() { t.Error("it is to restart, and would keep its facts") }})
	})
	t.Run("no restart", func(t *testing.T) { missKeys(t, Config{Remember: func([]byte) error { return nil }}) })
}

// missKeys keeps a program away during a rotation, whose key it must get, and during an expulsion, whose key it must not.
func missKeys(t *testing.T, program Config) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c, cfg := newCluster(t, 3), hearsay.Local()
		cfg.Name, cfg.Ring, cfg.DataDir = "program", c.nodes[0].Ring(), t.TempDir()
		cfg.Seeds, cfg.Logger = []string{addrOf(0).String()}, slog.New(slog.DiscardHandler)
		start := func() (*hearsay.Node, *Keyring) {
			place, err := c.network.Listen(addrOf(3))
			if err != nil {
				t.Fatal(err)
			}
			cfg.Transport = place
			node, err := hearsay.Start(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = node.Close() })
			program.Ring, program.Logger = cfg.Ring, cfg.Logger
			k, err := Start(t.Context(), node, program)
			if err != nil {
				t.Fatal(err)
			}
			return node, k
		}
		node, _ := start()
		time.Sleep(10 * time.Second)
		if err := node.Close(); err != nil {
			t.Fatal(err)
		}
		c.awaitLive(3, c.nodes...)
		key := c.nodes[0].rotate(t)
		node, k := start()
		c.await("the key", func() bool { return k.Ring().Primary() == key })

		// The program cannot discard facts that may come from an expelled node, so it must stay outside.
		time.Sleep(10 * time.Second)
		if _, err := node.Leave(t.Context()); err != nil || node.Close() != nil {
			t.Fatal(err)
		}
		c.awaitLive(3, c.nodes...)
		e := c.nodes[0].expel(t, Order{Members: Members{"n2"}})
		if s := c.nodes[0].Status(); namesOf(e.Awaited) != "" || namesOf(e.Left) != "program" || namesOf(s.Awaited) != "" {
			t.Errorf("awaited: %q and %q, stopped: %q", namesOf(e.Awaited), namesOf(s.Awaited), namesOf(e.Left))
		}
		c.stop(2, false)
		cfg.Ring = k.Ring()
		_, k = start()
		if time.Sleep(time.Minute); k.Ring().Primary() != key {
			t.Error("it has taken the key of an expulsion")
		}
	})
}

func TestAProgramThatTakesNoPartIsPromisedNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		if err := c.nodes[3].Meta().Delete(t.Context(), MetaKey); err != nil {
			t.Fatal(err)
		}
		c.nodes[3].plain = true
		c.restart(3)
		time.Sleep(10 * time.Second)
		c.stop(3, true)
		c.awaitLive(3, c.nodes[:3]...)
		c.nodes[0].rotate(t)
		if s := c.nodes[0].Status(); namesOf(s.Awaited) != "" || namesOf(s.Left) != "n3" {
			t.Errorf("awaited: %q, locked out: %q", namesOf(s.Awaited), namesOf(s.Left))
		}
	})
}
