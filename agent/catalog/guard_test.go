package catalog

import (
	"fmt"
	"testing"
	"time"
)

func TestAServiceThatFailsAsAWholeIsShownAsItWas(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		const instances = 6
		for i := range instances {
			c.must(c.Register(webService(fmt.Sprint("web-", i)), false))
			c.must(c.Report(fmt.Sprint("service:web-", i), Passing, ""))
		}
		reader := c.all[1]
		passing := func() (n int) {
			for _, s := range reader.status("web") {
				if s == Passing {
					n++
				}
			}
			return n
		}
		c.await("all", func() bool { return passing() == instances })
		for i := range 4 { // up to two thirds may fail without a hold
			c.must(c.Report(fmt.Sprint("service:web-", i), Critical, "no database"))
		}
		c.await("two that pass", func() bool { return passing() == 2 })
		c.must(c.Report("service:web-4", Critical, "no database"))
		c.await("a hold", func() bool { return reader.Held() == 5 })
		if a := reader.Service("web"); passing() != instances || a.Held != 5 {
			t.Errorf("%d pass, %d are held", passing(), a.Held)
		}
		seen := reader.Index(TopicService("web"))
		c.pass(guardLimit + time.Second)
		if a := reader.Service("web"); passing() != 1 || a.Held != 0 || a.Index <= seen {
			t.Errorf("after the hold expired %d pass, %d are held, index %d after %d", passing(), a.Held, a.Index, seen)
		}
		for i := range 5 {
			c.must(c.Report(fmt.Sprint("service:web-", i), Passing, ""))
		}
		c.await("all again", func() bool { return passing() == instances })
		for i := range instances {
			c.must(c.Report(fmt.Sprint("service:web-", i), Critical, ""))
		}
		c.await("a second hold", func() bool { return passing() == instances && reader.Held() == instances })
		for i := range 3 {
			c.must(c.Report(fmt.Sprint("service:web-", i), Passing, ""))
		}
		c.await("its end by recovery", func() bool { return passing() == 3 && reader.Held() == 0 })
	})
}

func TestMaintenanceIsNoFailure(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		for i := range 6 {
			id := fmt.Sprint("web-", i)
			c.must(c.Register(webService(id), false))
			c.must(c.Report("service:"+id, Passing, ""))
			c.must(c.Maintain(id, true, ""))
		}
		if c.Held() != 0 || c.status("web")["web-3"] != Maintenance {
			t.Errorf("%d are held: %v", c.Held(), c.status("web"))
		}
	})
}
