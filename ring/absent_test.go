package ring_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
	"github.com/hearsay-gossip/hearsay/ring"
	"github.com/hearsay-gossip/hearsay/sim"
)

func follow(t *testing.T, n *sim.Node, opts ring.Options) *ring.Keeper {
	t.Helper()
	k, err := ring.Of(t.Context(), n, opts)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func publish(t *testing.T, n *sim.Node, meta map[string]string) {
	t.Helper()
	for key, value := range meta {
		if err := n.SetMeta(t.Context(), key, []byte(value)); err != nil {
			t.Fatal(err)
		}
	}
}

func running(t *testing.T, nodes, started int) *sim.Lab {
	lab := sim.Prepare(t, sim.Options{Nodes: nodes, Seed: 1, KeepDisk: true})
	for i := range started {
		lab.Start(i)
	}
	lab.Advance(time.Minute)
	return lab
}

func TestALateRingPlacesAMemberThatHasLeft(t *testing.T) {
	crowded := map[string]string{"zone": strings.Repeat("z", 70), "weight": "300"}
	for i := range 200 {
		crowded[fmt.Sprint(i)] = "x"
	}
	for name, c := range map[string]struct {
		opts ring.Options
		meta map[string]string
		want string
	}{
		"keys of its own": {ring.Options{ZoneKey: "rack", WeightKey: "disks", OptIn: true}, map[string]string{"rack": "r", "disks": "300"}, "r 300"},
		"many other keys": {meta: crowded, want: crowded["zone"] + " 300"},
		"drained":         {meta: map[string]string{"weight": "0"}, want: " 0"},
		"not opted in":    {ring.Options{OptIn: true}, map[string]string{"zone": "z"}, " 0"},
		"an agent":        {meta: map[string]string{placement.OffRingKey: "1"}, want: " 0"},
	} {
		t.Run(name, func(t *testing.T) {
			lab := running(t, 6, 5) // none of them follows a ring yet
			publish(t, lab.Node(2), c.meta)
			lab.Advance(5 * time.Second)
			_ = lab.Node(2).Shutdown(t.Context())
			lab.Advance(5 * time.Second)
			lab.Start(5)
			lab.Advance(5 * time.Second)
			c.opts.Grace = grace
			for _, i := range []int{0, 5} {
				m, _ := follow(t, lab.Node(i), c.opts).Ring().Member(lab.Node(2).ID())
				if got := fmt.Sprint(m.Zone, " ", m.Weight); got != c.want {
					t.Errorf("n%d has the zone and weight %q, want %q", i, got, c.want)
				}
			}
		})
	}
}

func TestOwnerPassesOverHeldMembersAfterTheirGrace(t *testing.T) {
	lab := running(t, 6, 6)
	plain, graceful := follow(t, lab.Node(0), ring.Options{}), follow(t, lab.Node(0), ring.Options{Grace: 2 * time.Minute})
	whole := plain.Ring()
	var rest []ring.Member
	for i := range 4 {
		rest = append(rest, ring.Member{ID: lab.Node(i).ID(), State: whole.Members()[0].State})
	}
	without := whole.With(rest)
	requireOwners := func(when string, k *ring.Keeper, want *ring.Ring) {
		t.Helper()
		if k.Ring().Len() != 6 {
			t.Fatalf("%s, the ring has %d members", when, k.Ring().Len())
		}
		for i := range 300 {
			got, _ := k.Ring().Owner(fmt.Append(nil, i))
			if owner, _ := want.Owner(fmt.Append(nil, i)); got.ID != owner.ID {
				t.Fatalf("%s, key %d has the owner %v, want %v", when, i, got.ID, owner.ID)
			}
		}
	}
	lab.Kill(4)
	lab.Kill(5)
	lab.Advance(time.Minute)
	requireOwners("without a grace period", plain, without)
	requireOwners("within the grace period", graceful, whole)
	lab.Advance(2 * time.Minute)
	requireOwners("after the grace period", graceful, without)
}

func TestAnAgentHasToOptIn(t *testing.T) {
	for _, key := range []string{"weight", "disks"} {
		lab := running(t, 2, 2)
		k := follow(t, lab.Node(0), ring.Options{WeightKey: key})
		publish(t, lab.Node(1), map[string]string{placement.OffRingKey: "1"})
		lab.Advance(time.Second)
		if k.Ring().Len() != 1 {
			t.Errorf("the agent is on the ring without the key %s", key)
		}
		publish(t, lab.Node(1), map[string]string{key: "100"})
		lab.Advance(time.Second)
		if k.Ring().Len() != 2 {
			t.Errorf("the agent is off the ring with the key %s", key)
		}
	}
}
