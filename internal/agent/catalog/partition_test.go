package catalog

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// Each partition ends in deaths. A single member that is cut off again and again counts as flapping, and
// ordinary subscribers hear nothing of it.
func TestInstancesAreBackAtOnceAfterEachPartition(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, c *cluster) {
		for i, one := range c.all {
			c.must(one.Register(Registration{Service: Service{Name: "web", ID: fmt.Sprint("web-", i)}}, false))
		}
		c.must(c.all[4].Register(Registration{Service: Service{Name: "db"}}, false))
		for round, near := range []int{3, 3, 4, 4, 4} {
			c.await("all instances", func() bool { return len(c.status("web")) == 5 && len(c.status("db")) == 1 })
			c.partition(int32(near))
			c.await("the instances of this side", func() bool { return len(c.status("web")) == near })
			if near == 3 {
				c.await("a suspected partition", func() bool { return c.Unreachable() == 2 })
				if a := c.Service("db"); a.Held != 1 || !maps.Equal(c.status("db"), map[string]Status{"db": Passing}) || c.Service("web").Held != 0 {
					t.Fatalf("partition %d: the only db is not a last resort: %+v", round, a)
				}
			}
			c.partition(0)
			c.await("live members", func() bool { return c.nodes[0].Stats().Alive == 5 })
			c.pass(time.Second)
			if got := c.status("web"); len(got) != 5 || c.Held() != 0 || c.Unreachable() != 0 {
				t.Fatalf("a second after partition %d: %v, %d as a last resort", round, got, c.Held())
			}
		}
		if c.nodes[0].Stats().Flapping != 1 {
			t.Error("the last member does not count as flapping")
		}
	})
}

func TestTheInstanceOfASilentHostIsCriticalBeforeItsDeath(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, c *cluster) {
		for i, one := range c.all {
			c.must(one.Register(Registration{Service: Service{Name: "web", ID: fmt.Sprint("web-", i)}}, false))
		}
		c.await("all instances", func() bool { return len(c.status("web")) == 5 })
		c.pass(10 * time.Second)
		c.partition(4)
		c.await("a critical instance", func() bool { return c.status("web")["web-4"] == Critical })
		if s := c.nodes[0].Stats(); s.Suspect != 1 || len(c.nodes[0].LiveMembers()) != 5 {
			t.Errorf("%d suspects, and %d members to talk to", s.Suspect, len(c.nodes[0].LiveMembers()))
		}
		c.partition(0)
		c.await("a passing instance", func() bool { return c.status("web")["web-4"] == Passing })
	})
}

// No path can carry the large registration of the last node, so the others cannot know its checks.
func TestInstancesAreALastResortWhileTheirNewsIsStuck(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		far := c.all[3]
		c.must(c.Register(Registration{Service: Service{Name: "web", ID: "near"}}, false))
		c.must(far.Register(Registration{Service: Service{Name: "web", ID: "far"}}, false))
		c.must(far.Register(Registration{Service: Service{Name: "db"}}, false))
		c.await("all instances", func() bool { return len(c.status("web")) == 2 && len(c.status("db")) == 1 })
		c.pass(10 * time.Second)
		c.narrow.Store(true)
		c.partition(3)
		var tags []string
		for i := range 20 {
			tags = append(tags, fmt.Sprint(i, strings.Repeat("x", 100)))
		}
		c.must(far.Register(Registration{Service: Service{Name: "large", Tags: tags}}, false))
		c.await("a doubt", func() bool { return len(c.status("web")) == 1 })
		if m, _ := c.nodes[0].Lookup("node-4"); !m.MetaOverdue || c.nodes[0].Stats().Alive != 4 || c.Service("db").Held != 1 {
			t.Errorf("the member is %+v, and its only instance %+v", m, c.Service("db"))
		}
		c.partition(0)
		c.await("the news", func() bool { return len(c.status("large")) == 1 && len(c.status("web")) == 2 && c.Held() == 0 })
	})
}

// On the smaller side of a partition, the first deaths can come before the node suspects a partition.
func TestAMemberThatDiedJustBeforeAPartitionIsALastResortButGetsNoKeys(t *testing.T) {
	testsize.Large(t)
	inCluster(t, 7, func(t *testing.T, c *cluster) {
		c.must(c.all[6].Register(Registration{Service: Service{Name: "db"}}, false))
		c.await("the instance", func() bool { return len(c.status("db")) == 1 })
		c.partition(6)
		c.await("the first death", func() bool { return c.nodes[0].Stats().Dead == 1 && len(c.status("db")) == 0 })
		c.partition(4)
		c.await("the other deaths", func() bool { return c.nodes[0].Stats().Dead == 3 })
		c.pass(time.Minute)
		if a := c.Service("db"); a.Held != 1 {
			t.Errorf("the only db is not a last resort: %+v", a)
		}
		if m, _ := c.nodes[0].Lookup("node-7"); m.Live() || m.Held || len(c.nodes[0].LiveMembers()) != 6 {
			t.Errorf("the first dead member is %+v, and %d members get keys, want 6", m, len(c.nodes[0].LiveMembers()))
		}
		c.pass(10 * time.Minute)
		if got := c.status("db"); len(got) != 0 {
			t.Errorf("after the hold, the db is still offered: %v", got)
		}
	})
}
