package catalog

import (
	"slices"
	"testing"
	"time"
)

func printer(port int) External {
	return External{Node: Node{Name: "printer", Address: "192.0.2.1"}, Service: &Service{Name: "ipp", Port: port}}
}

// isolateLast cuts off the last of three nodes, until all have noticed it.
func (c *cluster) isolateLast() {
	c.pass(10 * time.Second)
	c.partition(2)
	c.pass(15 * time.Second)
}

func (c *cluster) heal() {
	c.partition(0)
	c.pass(time.Minute)
}

func TestARegistrationThatEqualsOldDataIsMadeOnEitherSide(t *testing.T) {
	for _, writer := range []int{0, 2} {
		inCluster(t, 3, func(t *testing.T, c *cluster) {
			c.must(c.RegisterNode(t.Context(), printer(631)))
			c.isolateLast()
			c.must(c.all[2-writer].RegisterNode(t.Context(), printer(632)))
			c.pass(time.Second)
			c.must(c.all[writer].RegisterNode(t.Context(), printer(631)))
			c.heal()
			for i, one := range c.all {
				if port := one.Service("ipp").Instances[0].Service.Port; port != 631 {
					t.Errorf("node %d has port %d, but node %d has registered 631 later", i, port, writer)
				}
			}
		})
	}
}

func TestARepeatedRegistrationWakesNoQuery(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		indexes := func(port int) (all [2]uint64) {
			c.must(c.RegisterNode(t.Context(), printer(port)))
			c.pass(10 * time.Second)
			for i, one := range c.all {
				all[i] = one.Service("ipp").Index
			}
			return all
		}
		if first, same, other := indexes(631), indexes(631), indexes(632); same != first || other[0] == first[0] || other[1] == first[1] {
			t.Errorf("indexes %v, after the same registration %v, and after another one %v", first, same, other)
		}
	})
}

func TestAStaleNodeDeregistersWhatItLacks(t *testing.T) {
	for _, service := range []string{"", "ipp"} {
		inCluster(t, 3, func(t *testing.T, c *cluster) {
			c.isolateLast()
			c.must(c.RegisterNode(t.Context(), printer(631)))
			c.pass(time.Second)
			c.must(c.all[2].DeregisterNode(t.Context(), "printer", service, ""))
			c.heal()
			for i, one := range c.all {
				if len(one.Service("ipp").Instances) > 0 {
					t.Errorf("node %d offers the printer after the deregistration of service %q", i, service)
				}
			}
		})
	}
}

func TestAStaleNodeAcceptsAnOverrideWithTheTagsThatItShows(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		owner, primary := c.nodes[0].Self().ID, []string{"primary"}
		c.must(c.Register(Registration{Service: Service{Name: "db", Tags: primary, EnableTagOverride: true}}, false))
		c.isolateLast()
		c.must(c.all[2].OverrideTags(t.Context(), owner, "db", primary))
		c.heal()
		if tags := c.Service("db").Instances[0].Service.Tags; !slices.Equal(tags, primary) {
			t.Errorf("the tags are %q", tags)
		}
	})
}
