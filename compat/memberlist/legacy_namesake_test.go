package memberlist

import (
	"testing"
	"time"
)

// startLater starts node i under the name of another, with an incarnation from a later clock.
func (c *legacyCluster) startLater(i, nameOf int) {
	self := legacyClaimOf(i)
	self.Name, self.Incarnation = legacyClaimOf(nameOf).Name, 1000
	c.nodes[i] = legacyNew(c.now, self, legacyLan, c.random)
	c.pushPull(i, 0)
}

func TestLegacyProcessRefutesASuspicionOfItsPredecessorOnce(t *testing.T) {
	c := legacyNewCluster(1, 3)
	c.run(5 * time.Second)
	c.startLater(2, 2)
	for _, m := range c.nodes { // the news of the restart is lost
		m.rumors = legacyRumors{}
	}
	c.nodes[1].onSuspect(c.now, *c.nodes[1].Lookup("n2"), "n1")
	c.run(10 * time.Second)
	if got := c.nodes[1].Lookup("n2"); c.deaths["n2"] > 0 || got.Incarnation != 1001 {
		t.Errorf("%d deaths, and the accuser has %+v", c.deaths["n2"], got)
	}
}

func TestLegacyNamesakeLeavesOnlyUnderANameThatItHolds(t *testing.T) {
	const holder, namesake = 2, 3
	for _, test := range []struct {
		leavers []int
		listed  int
		as      legacyState
	}{
		{[]int{namesake}, holder, legacyAlive},
		{[]int{holder, namesake}, namesake, legacyLeft},
	} {
		c := legacyNewCluster(1, 3)
		c.nodes = append(c.nodes, nil)
		c.startLater(namesake, holder)
		for _, i := range test.leavers {
			c.pushPull(namesake, 0)
			c.run(3 * time.Second)
			c.nodes[i].Leave(c.now)
			c.run(time.Second)
			c.nodes[i] = nil
		}
		got := c.nodes[0].Lookup("n2")
		refuted := got.State == legacyAlive && got.Incarnation > 1
		if got.Addr != legacyClaimOf(test.listed).Addr || got.State != test.as || refuted {
			t.Errorf("after the leaves of %v: %+v", test.leavers, got)
		}
	}
}
