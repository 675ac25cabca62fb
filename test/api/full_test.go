package api

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestANodeBeyondMembersMaxIsNotReadyUntilThereIsRoom(t *testing.T) {
	testsize.Medium(t)
	for name, seeds := range map[string][]int{"one seed": {1}, "the surplus nodes are seeds, too": {1, 2, 4, 5}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVirtual(t)
				limit := func(c *Config) { c.MembersMax = 3 }
				seeded := func(c *Config) {
					c.Seeds = nil
					for _, i := range seeds {
						c.Seeds = append(c.Seeds, addrOf(i).String())
					}
				}
				first, second, third := v.start(1, limit), v.start(2, limit), v.start(3, limit)
				v.await("the cluster", func() bool { return errors.Join(first.Ready(), second.Ready(), third.Ready()) == nil })
				time.Sleep(5 * time.Second)
				surplus, other := v.start(4, limit, seeded), v.start(5, limit, seeded)
				for range 120 {
					time.Sleep(time.Second / 2)
					for _, n := range []*Node{surplus, other} {
						if err := n.Ready(); !errors.Is(err, catchup.ErrFull) {
							t.Fatalf("Ready of %s returns %v", n.Self().Name, err)
						}
					}
				}
				if got := surplus.Stats().JoinProblem; !strings.Contains(got, "members-max") {
					t.Errorf("its problem is %q", got)
				}
				if err := errors.Join(other.Shutdown(t.Context()), third.Shutdown(t.Context())); err != nil {
					t.Fatal(err)
				}
				v.await("a place", func() bool { return surplus.Ready() == nil })
				if _, listed := first.LookupID(surplus.Self().ID); !listed || surplus.Stats().JoinProblem != "" {
					t.Errorf("listed: %t; its problem is %q", listed, surplus.Stats().JoinProblem)
				}
			})
		})
	}
}

func TestOneFullSeedDoesNotKeepANodeFromJoiningAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		full, roomy := v.start(1, func(c *Config) { c.MembersMax = 2 }), v.start(2)
		v.await("the cluster", func() bool { return roomy.Ready() == nil && len(full.Members()) == 2 })
		n := v.start(3, func(c *Config) { c.Seeds = append(c.Seeds, addrOf(2).String()) })
		v.await("readiness", func() bool { return n.Ready() == nil })
		if _, err := n.Join(t.Context(), addrOf(1).String()); !errors.Is(err, ErrFull) || n.Ready() != nil {
			t.Errorf("a join at the full member returns %v, and then Ready returns %v", err, n.Ready())
		}
	})
}
