package agents

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// checkedEach is how many services each agent of Checks has.
const checkedEach = 10

// Checks measures an agent on a typical host: ten services, each with an HTTP check every 10 s.
func Checks() harness.Workload {
	var s site
	var settle, idle time.Duration
	return s.workload(harness.Workload{
		Name: "checks", About: "agents with ten checked services each: resident memory and idle CPU, beside Consul", Nodes: []int{10}, Runs: 3,
		Flags: func(flags *flag.FlagSet) {
			s.consulFlag(flags)
			flags.DurationVar(&settle, "settle", 30*time.Second, "pause after all checks have passed")
			flags.DurationVar(&idle, "idle", time.Minute, "for how long CPU is counted")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if s.nodes <= servers {
			return fmt.Errorf("want more than %d agents", servers)
		}
		healthy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"status":"UP"}`) }))
		defer healthy.Close()
		clusters, err := s.startBoth(ctx)
		if err != nil {
			return err
		}
		for _, c := range clusters {
			if err := each(c.agents, func(a *agent) error { return a.offerChecked(ctx, healthy.URL) }); err != nil {
				return err
			}
		}
		for _, c := range clusters {
			if err := c.awaitChecked(ctx); err != nil {
				return err
			}
		}
		if err := harness.Sleep(ctx, settle); err != nil {
			return err
		}
		return restSideBySide(ctx, clusters, idle, f)
	})
}

// offerChecked registers the services of a host, whose checks request a URL.
func (a *agent) offerChecked(ctx context.Context, url string) error {
	const service = `{"Name":"service-%d","Port":%d,"Tags":["production","v1.42.0","http"],"Meta":{"version":"1.42.0","team":"payments"},
		"Check":{"HTTP":%q,"Interval":"10s"}}`
	for n := range checkedEach {
		if err := send(ctx, "PUT", a.url("/v1/agent/service/register"), fmt.Appendf(nil, service, n, 20000+n, url)); err != nil {
			return err
		}
	}
	return nil
}

// awaitChecked waits until all instances of all services pass their checks.
func (c *cluster) awaitChecked(ctx context.Context) error {
	for n := range checkedEach {
		err := launch.Await(ctx, 2*time.Minute, time.Second, func() error {
			text, _, err := request(ctx, "GET", c.agents[0].url(fmt.Sprintf("/v1/health/service/service-%d?passing", n)), nil)
			if err != nil {
				return err
			}
			var instances []json.RawMessage
			if err := json.Unmarshal(text, &instances); err != nil || len(instances) != len(c.agents) {
				return errors.Join(fmt.Errorf("%s: %d instances of service-%d pass", c.name, len(instances), n), err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// restSideBySide measures all systems during the same time. It leaves out the first agents, which are Consul's servers.
func restSideBySide(ctx context.Context, clusters []*cluster, span time.Duration, f *harness.Figures) error {
	var used []func() cost
	for _, c := range clusters {
		used = append(used, costOf(c.agents[servers:]...))
	}
	err := harness.Sleep(ctx, span)
	for i, c := range clusters {
		clients := c.agents[servers:]
		f.Add(c.name+": idle CPU of an agent", "ms/s", harness.Per(1000*used[i]().cpu.Seconds(), span.Seconds()*float64(len(clients))))
		for _, a := range clients {
			f.Add(c.name+": resident memory of an agent", "MB", float64(a.Number("status", "VmRSS:"))/1000)
			f.Add(c.name+": of which anonymous", "MB", float64(a.Number("status", "RssAnon:"))/1000)
		}
	}
	return err
}
