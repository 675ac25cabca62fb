package catalog

import (
	"slices"
	"testing"
	"time"
)

// I1 to I4: on each node, a change gives a new index to the sets that contain it. The sets of other services
// keep their index.
func TestAChangeTouchesItsSetsAlone(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.must(c.Register(webService("web"), false))
		c.must(c.Register(Registration{Service: Service{Name: "db"}}, false))
		c.must(c.RegisterCheck(Definition{Name: "disk", TTL: time.Hour, Status: Passing}))
		sets := []struct {
			name  string
			topic Topic
		}{
			{"service[web]", TopicService("web")},
			{"service[db]", TopicService("db")},
			{"names", TopicNames},
			{"nodes", TopicNodes},
			{"node[1]", TopicNode("node-1")},
			{"node[2]", TopicNode("node-2")},
			{"checks", TopicChecks},
			{"checks[web]", TopicServiceChecks("web")},
		}
		tagged := webService("web-2")
		tagged.Service.Tags = []string{"b"}
		for _, step := range []struct {
			what   string
			change func() error
			want   []string
		}{
			{"a status", func() error { return c.Report("service:web", Passing, "") }, []string{"service[web]", "node[1]", "checks", "checks[web]"}},
			{"a status of the node", func() error { return c.Report("disk", Warning, "") }, []string{"service[web]", "service[db]", "node[1]", "checks", "checks[web]"}},
			{"an instance", func() error { return c.Register(webService("web-2"), false) }, []string{"service[web]", "node[1]", "checks", "checks[web]"}},
			{"a tag", func() error { return c.Register(tagged, false) }, []string{"service[web]", "names", "node[1]", "checks", "checks[web]"}},
			{"a new name", func() error { return c.Register(Registration{Service: Service{Name: "new"}}, false) }, []string{"names", "node[1]"}},
			{"no such name any more", func() error { return c.Deregister("new") }, []string{"names", "node[1]"}},
			{"metadata", func() error { return c.nodes[0].Meta().Set(t.Context(), "rack", []byte("7")) }, []string{"service[web]", "service[db]", "nodes", "node[1]", "checks", "checks[web]"}},
		} {
			c.pass(time.Second)
			before := make(map[*Catalog][]uint64)
			for _, reader := range c.all {
				for _, s := range sets {
					before[reader] = append(before[reader], reader.Index(s.topic))
				}
			}
			c.must(step.change())
			c.pass(time.Second)
			for i, reader := range c.all {
				var touched []string
				for k, s := range sets {
					if reader.Index(s.topic) > before[reader][k] {
						touched = append(touched, s.name)
					}
				}
				if !slices.Equal(touched, step.want) {
					t.Errorf("%s: node %d has new indexes for %q, want %q", step.what, i+1, touched, step.want)
				}
			}
		}
	})
}

// A client keeps its index when its agent starts again without a disk, and so with lower ones.
func TestAReaderWithAnIndexFromTheFutureIsAnsweredWhileChangesGoOn(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.must(c.Register(webService("web"), false))
		woken := make(chan uint64, 1)
		go func() { woken <- c.Wait(t.Context(), TopicService("web"), c.Index(TopicService("web"))+1<<40) }()
		for i := range 4 {
			c.pass(futureWait / 2)
			c.must(c.Report("service:web", []Status{Passing, Critical}[i%2], ""))
		}
		if len(woken) == 0 {
			t.Error("the reader still waits")
		}
	})
}
