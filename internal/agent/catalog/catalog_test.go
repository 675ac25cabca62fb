package catalog

import (
	"context"
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestEveryNodeFindsAService(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, c *cluster) {
		c.must(c.Register(webService("web-1"), false))
		for _, other := range c.all {
			c.await("a critical instance", func() bool { return maps.Equal(other.status("web"), map[string]Status{"web-1": Critical}) })
		}
		c.must(c.Report("service:web-1", Passing, "fine"))
		var longest time.Duration
		for _, other := range c.all {
			longest = max(longest, c.await("a passing instance", func() bool { return other.status("web")["web-1"] == Passing }))
		}
		t.Logf("all nodes know the status after %v", longest)
		found := c.all[4].Service("web").Instances[0]
		if found.Address() != addrOf(1).Addr().String() || found.Service.Port != 80 || found.Node.Name != "node-1" {
			t.Errorf("found %+v on %+v", found.Service, found.Node)
		}
		if len(found.Checks) != 2 || found.Checks[1].Output != "fine" || found.Checks[1].ServiceName != "web" {
			t.Errorf("its checks are %+v", found.Checks)
		}
		c.must(c.Deregister("web-1"))
		for _, other := range c.all {
			c.await("no instance", func() bool { return len(other.status("web")) == 0 })
		}
		if err := c.Deregister("web-1"); !errors.Is(err, ErrUnknownService) {
			t.Errorf("a second time: %v", err)
		}
	})
}

// A change of health spreads as fast as a broadcast. It does not wait for gossip
// rounds.
func TestAChangeOfHealthIsEverywhereAtOnce(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	inCluster(t, 50, func(t *testing.T, c *cluster) {
		c.must(c.Register(webService("web-1"), false))
		c.pass(10 * time.Second)
		for i := range 10 {
			want := []Status{Passing, Critical}[i%2]
			begun := time.Now()
			c.must(c.Report("service:web-1", want, ""))
			for _, other := range c.all {
				c.await("the result", func() bool { return other.status("web")["web-1"] == want })
			}
			if took := time.Since(begun); took > 20*time.Millisecond { // with links of 1 ms
				t.Errorf("change %d took %v", i, took)
			}
			c.pass(time.Second)
		}
	})
}

// A watcher at another node gets a new status together with its output, in one event.
func TestAStatusComesWithItsOutput(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.must(c.Register(webService("web"), false))
		c.must(c.Report("service:web", Critical, "disk full"))
		reader, topic := c.all[1], TopicService("web")
		look := func() string {
			checks, _ := reader.ServiceChecks("web")
			if len(checks) != 1 {
				return ""
			}
			return string(checks[0].Status) + ", " + checks[0].Output
		}
		c.await("the first output", func() bool { return look() == "critical, disk full" })
		var told []string
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			for seen := reader.Index(topic); ; {
				if seen = reader.Wait(ctx, topic, seen); ctx.Err() != nil {
					return
				}
				told = append(told, look())
			}
		}()
		for _, step := range []struct {
			status Status
			output string
		}{{Passing, "well"}, {Warning, "slow"}, {Critical, "gone"}} {
			c.pass(time.Minute)
			told = nil
			c.must(c.Report("service:web", step.status, step.output))
			c.pass(time.Second)
			if want := string(step.status) + ", " + step.output; len(told) != 1 || told[0] != want {
				t.Errorf("told %q, want %q once", told, want)
			}
		}
		cancel()
		synctest.Wait()
	})
}

func TestADeadNodesInstancesLeaveTheAnswers(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	inCluster(t, 5, func(t *testing.T, c *cluster) {
		c.must(c.all[1].Register(webService("web-2"), false))
		kept := webService("web-kept")
		kept.Service.Meta = map[string]string{KeepMeta: "true"}
		kept.Checks[0].DeregisterAfter = time.Hour
		c.must(c.all[1].Register(kept, false))
		c.must(c.all[1].Report("service:web-kept", Passing, ""))
		c.await("two instances", func() bool { return len(c.status("web")) == 2 })
		c.all[1].Close()
		c.must(c.nodes[1].Close())
		c.await("one instance", func() bool { return maps.Equal(c.status("web"), map[string]Status{"web-kept": Critical}) })
		view, _ := c.Node("node-2")
		if len(view.Services) != 2 || len(view.Checks) != 3 {
			t.Fatalf("its node shows %d services and %d checks", len(view.Services), len(view.Checks))
		}
		for _, k := range view.Checks {
			if k.Status != Critical || k.Output == "" {
				t.Errorf("check %s is %s: %s", k.ID, k.Status, k.Output)
			}
		}
		c.pass(time.Hour + time.Minute)
		if view, _ = c.Node("node-2"); len(view.Services) != 1 || len(c.status("web")) != 0 {
			t.Errorf("after its lease %d services are there", len(view.Services))
		}
	})
}

func TestWatchersWakeForTheirServiceAlone(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.must(c.Register(webService("web-1"), false))
		c.must(c.Register(Registration{Service: Service{Name: "db"}}, false))
		reader := c.all[1]
		c.await("both", func() bool { return len(reader.status("web")) == 1 && len(reader.status("db")) == 1 })
		c.pass(time.Second)
		seen := reader.Index(TopicService("web"))
		woken := make(chan uint64, 1)
		go func() { woken <- reader.Wait(t.Context(), TopicService("web"), seen) }()
		for range 10 {
			c.must(c.Maintain("db", true, ""))
			c.must(c.Maintain("db", false, ""))
			c.pass(time.Second)
		}
		if len(woken) > 0 {
			t.Fatal("a change of another service woke the watcher")
		}
		c.must(c.Report("service:web-1", Passing, ""))
		begun := time.Now()
		if now := <-woken; now <= seen || now != reader.Service("web").Index {
			t.Errorf("index %d after %d, and %d in the answer", now, seen, reader.Service("web").Index)
		}
		if d := time.Since(begun); d > 250*time.Millisecond {
			t.Errorf("woken after %v", d)
		}
	})
}

func TestNodesFromOutsideAreEverybodys(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		node := Node{Name: "printer", Address: "192.0.2.7"}
		c.must(c.RegisterNode(ctx, External{Node: node, Service: &Service{Name: "ipp", Port: 631}, Checks: []Check{{ID: "ink", Status: Warning, ServiceID: "ipp"}}}))
		other := c.all[2]
		c.await("the printer", func() bool { return other.status("ipp")["ipp"] == Warning })
		if i := other.Service("ipp").Instances[0]; i.Address() != node.Address || i.Node.Name != "printer" {
			t.Errorf("found %+v", i)
		}
		c.must(other.DeregisterNode(ctx, "printer", "", ""))
		c.await("no printer", func() bool {
			view, _ := c.Node("printer")
			return view == nil && len(c.status("ipp")) == 0
		})
		if err := c.RegisterNode(ctx, External{Node: Node{Name: "node-2", Address: "192.0.2.8"}}); !errors.Is(err, ErrInvalid) {
			t.Errorf("a member's name: %v", err)
		}
	})
}

func TestEachCheckOfANodeFromOutsideCanBeRemoved(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		node := Node{Name: "printer", Address: "192.0.2.7"}
		c.must(c.RegisterNode(t.Context(), External{Node: node, Service: &Service{Name: "ipp"}, Checks: []Check{
			{ID: "ink", Status: Critical, ServiceID: "ipp"}, {ID: "paper", Status: Passing, ServiceID: "ipp"},
		}}))
		c.await("the printer", func() bool { return c.status("ipp")["ipp"] == Critical })
		c.must(c.DeregisterNode(t.Context(), "printer", "", "ink"))
		c.await("the end of the older check", func() bool { return c.status("ipp")["ipp"] == Passing })
	})
}
