package agents

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// owners is how many agents share the services. Each agent also has an instance of web.
const owners = 5

// Catalog measures what many services cost an agent, by what Linux counts for its process. It needs wrk and dnsperf.
func Catalog() harness.Workload {
	var s site
	var services int
	var settle time.Duration
	return s.workload(harness.Workload{
		Name: "catalog", About: "agents with many services: memory, and CPU of a registration, an HTTP request and a DNS query", Nodes: []int{16}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			flags.IntVar(&services, "services", 10_000, "services that five agents register together, each with a TTL check")
			flags.DurationVar(&settle, "settle", 30*time.Second, "pause before memory is read")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if s.nodes <= owners {
			return fmt.Errorf("want more than %d agents", owners)
		}
		c, err := s.startHearsay(ctx)
		if err != nil {
			return err
		}
		if err := errors.Join(c.offerWeb(ctx, 1), c.register(ctx, services/owners, f), harness.Sleep(ctx, settle)); err != nil {
			return err
		}
		for i, a := range c.agents {
			own := 1
			if i < owners {
				own += services / owners
			}
			f.Add(fmt.Sprintf("resident memory with %d own services", own), "MB", float64(a.Number("status", "VmRSS:"))/1000)
		}
		http, httpErr := c.last().askHTTP(ctx, passing)
		dns, dnsErr := c.last().askDNS(ctx, "_web._tcp.service.consul SRV")
		f.Add("CPU of an HTTP request", "µs", http.cpuMicros)
		f.Add("rate of that HTTP request", "/s", http.rate)
		f.Add("CPU of an SRV query", "µs", dns.cpuMicros)
		f.Add("rate of that SRV query", "/s", dns.rate)
		return errors.Join(httpErr, dnsErr)
	})
}

// register gives each owner a number of services: the first alone, to measure the first and the
// last eighth of its registrations, and then the others.
func (c *cluster) register(ctx context.Context, services int, f *harness.Figures) error {
	first, part := c.agents[0], services/8
	bounds := []int{0, part, services - part, services}
	for i, until := range bounds[1:] {
		used := costOf(first)
		if err := first.offer(ctx, bounds[i], until); err != nil {
			return err
		}
		if i != 1 {
			f.Add(fmt.Sprintf("CPU of registrations %d to %d", bounds[i]+1, until), "ms each", harness.Per(1000*used().cpu.Seconds(), part))
		}
	}
	return each(c.agents[1:owners], func(a *agent) error { return a.offer(ctx, 0, services) })
}

// offer registers the services with the numbers from one up to another, each with a TTL check.
func (a *agent) offer(ctx context.Context, from, until int) error {
	const service = `{"Name":"%s-%d","Port":80,"Tags":["a","b"],"Check":{"TTL":"1h","Status":"passing"}}`
	for n := from; n < until; n++ {
		if err := send(ctx, "PUT", a.url("/v1/agent/service/register"), fmt.Appendf(nil, service, a.name, n)); err != nil {
			return err
		}
	}
	return nil
}
