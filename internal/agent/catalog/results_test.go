package catalog

import (
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// checkOf returns the status of a check of this node, and what it has printed.
func (c *Catalog) checkOf(id string) (Status, string) {
	for _, k := range c.OwnChecks() {
		if k.ID == id {
			return k.Status, k.Output
		}
	}
	return "", ""
}

// K5: a TTL check has the status last reported, and becomes critical when the TTL expires.
func TestATTLCheckIsAsReportedUntilItsTimeIsOver(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		r := webService("web")
		r.Checks[0].TTL = time.Minute
		c.must(c.Register(r, false))
		want := func(status Status, output string) {
			t.Helper()
			if s, o := c.checkOf("service:web"); s != status || o != output {
				t.Errorf("%s: %s, want %s: %s", s, o, status, output)
			}
		}
		want(Critical, "No result yet")
		for _, s := range []Status{Critical, Warning, Passing} {
			c.must(c.Report("service:web", s, "as told"))
			want(s, "as told")
			c.pass(59 * time.Second)
			want(s, "as told")
		}
		c.pass(time.Second)
		want(Critical, "TTL of 1m0s expired; the last report was: as told")
	})
}

// K7: an alias check has the status of the service or node that it refers to.
func TestAnAliasIsAsWhatItStandsFor(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.must(c.Register(Registration{Service: Service{Name: "plain"}}, false))
		c.must(c.Register(webService("web"), false))
		for id, d := range map[string]Definition{
			"web": {AliasService: "web"}, "unknown": {AliasService: "gone"}, "node": {AliasNode: "node-2"},
			"elsewhere": {AliasNode: "node-2", AliasService: "db"},
		} {
			d.Name, d.ServiceID = id, "plain"
			c.must(c.RegisterCheck(d))
		}
		want := func(id string, status Status) {
			t.Helper()
			if s, output := c.checkOf(id); s != status {
				t.Errorf("%s is %s: %s, want %s", id, s, output, status)
			}
		}
		c.pass(time.Second)
		want("unknown", Critical)
		want("node", Passing)
		want("elsewhere", Critical)
		for _, s := range []Status{Passing, Warning, Critical} {
			c.must(c.Report("service:web", s, ""))
			c.pass(time.Second)
			want("web", s)
		}
		c.must(c.all[1].Register(Registration{Service: Service{Name: "db"}}, false)) // without checks
		c.pass(time.Second)
		want("elsewhere", Passing)
	})
}

// Output that changes with each run wakes no watcher. The list of the agent's own checks has it at once,
// and the catalogue within five minutes, without a further report.
func TestOutputFollowsLateWhileTheStatusStays(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.must(c.Register(webService("web"), false))
		c.must(c.Report("service:web", Warning, "first"))
		c.pass(time.Second)
		index := c.Index(TopicService("web"))
		c.must(c.Report("service:web", Warning, "second"))
		if _, output := c.checkOf("service:web"); output != "second" {
			t.Errorf("the check has the output %q", output)
		}
		for _, step := range []struct {
			after time.Duration
			want  string
		}{{time.Minute, "first"}, {4 * time.Minute, "second"}} {
			c.pass(step.after)
			for i, one := range c.all {
				if reason := one.Service("web").Instances[0].Reason; !strings.HasSuffix(reason, step.want) {
					t.Errorf("node %d gives the reason %q, want %q", i+1, reason, step.want)
				}
			}
			if grew := c.Index(TopicService("web")) > index; grew != (step.want == "second") {
				t.Errorf("with the output %q, the index has grown: %v", step.want, grew)
			}
		}
	})
}

func TestAnAliasFollowsANodeThatIsGivenByItsID(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		node := Node{Name: "printer", ID: "40e4a748-2192-161a-0510-9bf59fe950b5", Address: "192.0.2.7"}
		c.must(c.RegisterCheck(Definition{Name: "alias", AliasNode: node.ID}))
		c.pass(time.Second)
		for _, want := range []Status{Passing, Warning} {
			c.must(c.RegisterNode(t.Context(), External{Node: node, Checks: []Check{{ID: "ink", Status: want}}}))
			c.pass(time.Second)
			if s, output := c.checkOf("alias"); s != want {
				t.Errorf("the alias is %s: %s, want %s", s, output, want)
			}
		}
	})
}

// observe reports a result of a check, as its runner would.
func observe(c *cluster, id string, s Status, output string) {
	c.step(func(m *services.Machine) { m.Observe(id, 0, s, output) })
}

// lastStart is a runner that remembers the check that it was given last.
type lastStart struct{ Definition }

func (l *lastStart) StartJob(j Job) { l.Definition = j.Definition }
func (*lastStart) Stop(string)      {}

// With thresholds, a runner repeats its initial status until enough results agree.
func TestARunnerBeginsWithTheStatusThatACheckHas(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.must(c.RegisterCheck(Definition{Name: "port", TCP: "127.0.0.1:1", Interval: time.Second, SuccessBeforePassing: 3}))
		observe(c, "port", Passing, "")
		var runner lastStart
		c.Run(&runner)
		if runner.Status != Passing {
			t.Errorf("the runner begins with %q", runner.Status)
		}
	})
}

func TestAServiceThatWorksIsNotDeregistered(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.must(c.Register(Registration{Service: Service{Name: "app"}}, false))
		for name, d := range map[string]Definition{
			"sidecar": {AliasService: "app"},
			"slow":    {TCP: "127.0.0.1:1", Interval: time.Minute, SuccessBeforePassing: 3},
			"broken":  {TCP: "127.0.0.1:1", Interval: time.Minute, SuccessBeforePassing: 3},
		} {
			d.Name, d.ServiceID, d.DeregisterAfter = name, name, time.Minute
			c.must(c.Register(Registration{Service: Service{Name: name}}, false))
			c.must(c.RegisterCheck(d))
		}
		c.must(c.RegisterCheck(Definition{Name: "of the node", TTL: time.Hour}))
		observe(c, "slow", Critical, services.SuccessOutput(1, 3, ""))
		observe(c, "broken", Critical, "Success rate 0 %")
		c.pass(2 * time.Minute)
		for name, want := range map[string]int{"sidecar": 1, "slow": 1, "broken": 0} {
			if got := len(c.Service(name).Instances); got != want {
				t.Errorf("%s has %d instances", name, got)
			}
		}
	})
}

func TestANameFindsTheLiveNodeInAnyCase(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, c *cluster) {
		c.must(c.nodes[3].Close())
		c.startAs("NODE-4")
		c.pass(time.Minute)
		if n := c.NodeNamed("node-4"); n == nil || n.Name != "NODE-4" {
			t.Errorf("%+v", n)
		}
	})
}

func TestTheLastExternalCheckOfAnIDCounts(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		checks := []Check{{ID: "ping", Status: Passing}, {ID: "ping", Status: Critical}}
		c.must(c.RegisterNode(t.Context(), External{Node: Node{Name: "db", Address: "192.0.2.7"}, Service: &Service{Name: "db"}, Checks: checks}))
		c.pass(time.Second)
		if all := c.Service("db").Instances; len(all) != 1 || all[0].Status != Critical {
			t.Errorf("%+v", all)
		}
	})
}

func TestACheckOfAnotherKindInheritsOnlyTheStatus(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.must(c.RegisterCheck(Definition{Name: "port", TCP: "127.0.0.1:1", Interval: time.Second}))
		observe(c, "port", Passing, "connected")
		c.must(c.RegisterCheck(Definition{Name: "port", TTL: time.Hour}))
		if s, output := c.checkOf("port"); s != Passing || output != services.FirstOutput {
			t.Errorf("%s: %s", s, output)
		}
	})
}
