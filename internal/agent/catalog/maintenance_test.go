package catalog

import (
	"slices"
	"testing"
	"time"
)

func TestADrainEndsWithTheServiceAlsoAfterARestart(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		for _, id := range []string{"soon", "late", "back"} {
			c.must(c.Register(webService(id), false))
			c.must(c.Maintain(id, true, "a new disk"))
		}
		c.must(c.Drain("soon", time.Minute))
		c.must(c.Drain("late", 3*time.Minute))
		c.must(c.Drain("back", time.Minute))
		c.must(c.Register(webService("soon"), true)) // as if a program registered again
		c.must(c.Maintain("back", false, ""))
		c.pass(59 * time.Second)
		if n := len(c.status("web")); n != 3 {
			t.Fatalf("%d instances are left before the end", n)
		}
		c.pass(time.Second)
		if got := c.status("web"); len(got) != 2 || got["late"] != Maintenance || got["back"] != Critical {
			t.Fatalf("left are %v", got)
		}
		saved := slices.Collect(c.Export())
		c.Close()
		one := c.restarted(saved)
		if got := one.status("web"); got["late"] != Maintenance {
			t.Errorf("after a restart there are %v", got)
		}
		c.pass(2 * time.Minute)
		if got := one.status("web"); len(got) != 1 || got["back"] != Critical {
			t.Errorf("in the end there are %v", got)
		}
	})
}
