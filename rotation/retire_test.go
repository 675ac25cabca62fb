package rotation

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// afterPowerCut returns a cluster of which all nodes have stopped at once, and only the first ones have started again.
func afterPowerCut(t *testing.T, size, back int) *cluster {
	c := newCluster(t, size)
	for i := range c.nodes {
		c.stop(i, false)
	}
	c.wall(func(a, b int) bool { return a >= back || b >= back }) // hosts without power refuse no connections
	for i := range back {
		c.start(i)
	}
	time.Sleep(10 * time.Second)
	return c
}

// waitsFor returns the names of the dead members that would hold up a step of the node.
func (n *node) waitsFor() string {
	var dead []string
	for _, row := range n.Keyring.Status().Members {
		if row.Member.State == member.Dead {
			dead = append(dead, row.Member.Name)
		}
	}
	return strings.Join(dead, " ")
}

func (n *node) retire(t *testing.T, name string) {
	t.Helper()
	if err := n.RetireMember(t.Context(), name); err != nil {
		t.Fatal(err)
	}
	time.Sleep(5 * time.Second)
}

func TestARetirementOfAnUnlistedMemberHoldsAtAllMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := afterPowerCut(t, 6, 2)
		c.nodes[0].retire(t, "n5")
		if got := c.nodes[1].waitsFor(); got != "n2 n3 n4" {
			t.Errorf("n1 waits for %q", got)
		}
		if unmet := c.nodes[1].Freshness().Unmet; len(unmet) != 3 || slices.Contains(unmet, "n5") {
			t.Errorf("n1 expects %q", unmet)
		}
		c.nodes[0].retire(t, "n4")
		c.nodes[1].retire(t, "n3")
		c.wall(nil)
		c.start(2) // it was away meanwhile
		time.Sleep(10 * time.Second)
		step, _ := c.nodes[2].Install(t.Context(), seal.KeyID{}, nil)
		if step, err := c.nodes[2].Use(t.Context(), step.Key, nil); err != nil || len(step.Confirmed) != 3 {
			t.Errorf("%d members use the key: %v", len(step.Confirmed), err)
		}
	})
}

func TestARetirementOfAnUnlistedMemberOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := afterPowerCut(t, 3, 1)
		n := c.nodes[0]
		n.retire(t, "n2")
		peers := n.peers
		c.stop(0, false)
		n.peers = peers // the program gives the same former members again
		c.start(0)
		time.Sleep(10 * time.Second)
		if got, unmet := n.waitsFor(), n.Freshness().Unmet; got != "n1" || len(unmet) != 1 {
			t.Errorf("the keyring waits for %q, and the node expects %q", got, unmet)
		}
	})
}

func TestARetiredMemberThatHasReturnedIsWaitedForAgain(t *testing.T) {
	for _, retirerSeesIt := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := afterPowerCut(t, 3, 2)
			c.nodes[0].retire(t, "n2")
			if !retirerSeesIt {
				c.stop(0, false)
			}
			c.wall(nil)
			c.start(2)
			time.Sleep(time.Minute)
			if retirerSeesIt {
				if a := decodeAccount(c.nodes[0].MetaOf(c.nodes[0].Self().ID)[MetaKey]); len(a.Retired) > 0 {
					t.Errorf("n0 still publishes %v", a.Retired)
				}
				c.stop(0, false)
			}
			c.stop(1, false)
			c.stop(2, false)
			c.start(0)
			c.start(1)
			time.Sleep(10 * time.Second)
			if got := c.nodes[1].waitsFor(); got != "n2" {
				t.Errorf("the retirer has seen the return: %t; n1 waits for %q", retirerSeesIt, got)
			}
		})
	}
}

func TestAnExpelledMemberRetiresNobody(t *testing.T) {
	ring, intruder := seal.DevRing("test"), member.NodeID{1}
	m := newMachine(ring, nil)
	m.former = []view.Member{{ID: member.NodeID{2}, Name: "away", State: member.Dead}}
	m.add(ban{Node: intruder, Key: ring.Primary(), Expelled: true})
	a := account{keys: ring.KeyIDs(), exclusions: exclusions{Retired: []retirement{{Node: member.NodeID{2}, Time: time.Now().Unix()}}}}
	a.proofs = map[seal.KeyID][]byte{ring.Primary(): proofOf(ring, ring.Primary(), intruder)}
	if m.hear(intruder, a.encode()); m.former[0].State != member.Dead {
		t.Errorf("the member is %v", m.former[0].State)
	}
}
