package agents

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// The paths of all instances of web, and of those that pass their checks.
const (
	listed  = "/v1/health/service/web?"
	passing = listed + "passing"
)

const (
	// changeMax is how long a change may take to all agents.
	changeMax = time.Minute
	// rest is how long nothing happens before a change, so that the queries begin to wait.
	rest = 200 * time.Millisecond
	// dnsEvery is how often an agent is asked for a name that is to vanish.
	dnsEvery = 10 * time.Millisecond
)

// Services measures how soon all agents answer with a change of a check, and without the instance
// of an agent that was killed. Each agent is watched by a blocking query, as Consul's tools do.
func Services() harness.Workload {
	var s site
	var changes, kills uint
	return s.workload(harness.Workload{
		Name: "services", About: "agents: time until all answer with a change of health, or without a dead instance", Nodes: []int{50}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			flags.UintVar(&changes, "changes", 100, "how often the result of a check changes")
			flags.UintVar(&kills, "kills", 3, "how many agents are killed, one after another")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if int(kills) > s.nodes-2 {
			return errors.New("-kills must leave two agents")
		}
		c := s.ours()
		c.diskless = true
		if err := c.form(ctx, s.nodes); err != nil {
			return err
		}
		if err := c.offerWeb(ctx, 1); err != nil {
			return err
		}
		times, err := c.healthChanges(ctx, int(changes), 1, c.agents...)
		f.Millis("health change at all agents, median", harness.Quantile(times, len(times), 0.5, 0))
		f.Millis("health change at all agents, p99", harness.Quantile(times, len(times), 0.99, 0))
		for ; kills > 0 && err == nil; kills-- {
			err = c.killLast(ctx, f)
		}
		return err
	})
}

// offerWeb registers instances of web at each agent, tagged with its name, and waits until all agents return all.
func (c *cluster) offerWeb(ctx context.Context, instances int) error {
	const service = `{"ID":"web%d","Name":"web","Port":%d,"Address":"10.0.%d.%d","Tags":[%q],"Check":{"TTL":"1h","Status":"passing"}}`
	all := len(c.agents) * instances
	for n := range all {
		a := c.agents[n/instances]
		if err := await(ctx, "PUT", a.url("/v1/agent/service/register"), fmt.Appendf(nil, service, n, 8000+n, n/250, n%250+1, a.name)); err != nil {
			return err
		}
	}
	_, err := timed(ctx, func() error { return nil }, c.agents, returns(passing, all))
	return err
}

// healthChanges lets a check of the last agent but one fail and pass in turn, and returns how long it took each time
// until some agents had the change. instances is what offerWeb was given.
func (c *cluster) healthChanges(ctx context.Context, changes, instances int, watched ...*agent) (times []time.Duration, err error) {
	owner, all := len(c.agents)-2, len(c.agents)*instances
	for n := range changes {
		url := c.agents[owner].url(fmt.Sprintf("/v1/agent/check/%s/service:web%d", []string{"fail", "pass"}[n%2], owner*instances))
		took, err := timed(ctx, func() error { return send(ctx, "PUT", url, nil) }, watched, returns(passing, all-1+n%2))
		if err != nil {
			return nil, err
		}
		times = append(times, took[0])
	}
	return times, nil
}

// killLast notes how long after the end of an agent all others list it as dead, and no longer answer with its instance.
func (c *cluster) killLast(ctx context.Context, f *harness.Figures) error {
	victim := c.last()
	c.agents = c.agents[:len(c.agents)-1]
	took, err := timed(ctx, victim.Cmd.Process.Kill, c.agents, seesDie(victim), returns(listed, len(c.agents)), lacksName(victim))
	if err != nil {
		return err
	}
	f.Millis("a killed agent is listed as dead by all", took[0])
	f.Millis("its instance is gone from HTTP at all", took[1])
	f.Millis("its instance is gone from DNS at all", took[2])
	return nil
}

// A wait returns when an agent shows something.
type wait func(context.Context, *agent) error

// timed makes a change, and returns for each wait how long it took until it had ended at all watched agents.
func timed(ctx context.Context, change func() error, watched []*agent, waits ...wait) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, changeMax)
	defer cancel()
	ended, done := make([]time.Time, len(waits)), make(chan error, 1)
	go func() {
		done <- benchcluster.Together(len(waits), func(i int) error {
			err := each(watched, func(a *agent) error { return waits[i](ctx, a) })
			ended[i] = time.Now()
			return err
		})
	}()
	time.Sleep(rest)
	begun := time.Now()
	if err := change(); err != nil {
		return nil, err
	}
	err := <-done
	var took []time.Duration
	for _, at := range ended {
		took = append(took, at.Sub(begun))
	}
	return took, err
}

// returns waits until a blocking query has a number of instances.
func returns(path string, instances int) wait {
	return func(ctx context.Context, a *agent) error {
		for index := "0"; ; {
			var entries []json.RawMessage
			text, header, err := request(ctx, "GET", a.url(path+"&index="+index), nil)
			if err == nil {
				err = json.Unmarshal(text, &entries)
			}
			if err != nil || len(entries) == instances {
				return err
			}
			index = header.Get("X-Consul-Index")
		}
	}
}

// seesDie waits for the event that another agent is dead.
func seesDie(other *agent) wait {
	return func(ctx context.Context, a *agent) error {
		c, err := client.New(a.url(""), client.Options{})
		if err != nil {
			return err
		}
		for e, err := range c.Events(ctx) {
			if err != nil {
				return err
			}
			if e.Kind == "died" && e.Member != nil && e.Member.Name == other.name {
				return nil
			}
		}
		return errors.Join(fmt.Errorf("the events of %s have ended", a.name), ctx.Err())
	}
}

// lacksName waits until DNS no longer knows the instance of another agent.
func lacksName(other *agent) wait {
	return func(ctx context.Context, a *agent) error {
		resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "udp", a.ip+":8600")
		}}
		return harness.Until(ctx, dnsEvery, "a name is gone", func() bool {
			_, err := resolver.LookupHost(ctx, other.name+".web.service.consul.")
			refusal, ok := errors.AsType[*net.DNSError](err)
			return ok && refusal.IsNotFound
		})
	}
}
