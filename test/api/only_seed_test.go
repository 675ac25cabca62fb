package api

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
)

func TestARebuiltOnlySeedIsReadyOnlyWithItsClustersKeys(t *testing.T) {
	for away := time.Minute; away < time.Minute+10*time.Second; away += 2 * time.Second { // each part of a heal period
		synctest.Test(t, func(t *testing.T) {
			v := newVirtual(t)
			seeded := func(c *Config) { c.Seeds, c.Timing = []string{addrOf(1).String()}, LAN().Timing }
			seed := v.start(1, seeded)
			time.Sleep(time.Second)
			if err := seed.Ready(); !errors.Is(err, catchup.ErrUnfound) {
				t.Fatalf("alone: %v", err)
			}
			other := v.start(2, seeded)
			if err := other.WaitReady(t.Context()); err != nil {
				t.Fatal(err)
			}
			putKey(t, other, "mode")
			if _, err := seed.Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			closeNode(t, seed)
			time.Sleep(away)

			rebuilt := v.start(1, seeded, func(c *Config) { c.Identity = nil })
			if err := rebuilt.WaitReady(t.Context()); err != nil {
				t.Fatal(err)
			}
			if _, found := rebuilt.Facts("").Get("mode"); !found {
				t.Errorf("after %v: the rebuilt seed is ready without the key", away)
			}
		})
	}
}

func TestJoinBringsTheKeysToAnOnlySeedThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		putKey(t, v.start(2, func(c *Config) { c.Seeds = nil }), "mode")
		seed := v.start(1, func(c *Config) { c.Seeds, c.Timing = []string{addrOf(1).String()}, LAN().Timing })
		synctest.Sleep(time.Second)
		if _, err := seed.Join(t.Context(), addrOf(2).String()); err != nil {
			t.Fatal(err)
		}
		if _, found := seed.Facts("").Get("mode"); !found {
			t.Error("the seed lacks the key after Join")
		}
	})
}
