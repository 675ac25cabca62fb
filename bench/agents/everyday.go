package agents

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// Everyday measures common jobs on hearsay, on an earlier version of hearsay, and on Consul.
func Everyday() harness.Workload {
	var s site
	var earlier string
	cases := map[string]func(*cluster, context.Context, *harness.Figures) error{
		"regions": (*cluster).distantWrites, "values": (*cluster).largeValues,
		"service": (*cluster).changedService, "checks": (*cluster).changedChecks, "prefix": (*cluster).changedPrefix,
	}
	return s.workload(harness.Workload{
		Name: "everyday", About: "agents: writes across regions, large values, and the CPU of changed lists, beside Consul", Runs: 3,
		Cases: []string{"regions", "values", "service", "checks", "prefix"}, More: []string{"earlier", "consul"},
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&s.consul, "consul", "", "the `file` of Consul, for the system consul")
			flags.StringVar(&earlier, "earlier", "", "the `file` of another version of hearsay, for the system earlier")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		start, program := s.startHearsay, s.hearsay
		switch s.job.System {
		case "earlier":
			s.hearsay, program = earlier, earlier
		case "consul":
			start, program = s.startConsul, s.consul
		}
		if program == "" {
			return fmt.Errorf("want -%s FILE", s.job.System)
		}
		s.nodes = max(s.nodes, 1)
		if s.job.Case == "regions" {
			s.nodes = max(s.nodes, servers)
			if err := s.openRegions(); err != nil {
				return err
			}
			defer s.lab.Close()
		}
		c, err := start(ctx)
		if err != nil {
			return err
		}
		return cases[s.job.Case](c, ctx, f)
	})
}

// regionsRTT is the round-trip time between any two regions.
const regionsRTT = 80 * time.Millisecond

// openRegions gives each future agent a region of its own. From then on, this process sends each request from the
// host of the agent that receives it.
func (s *site) openRegions() (err error) {
	s.lab, err = netlab.NewTAP(netlab.Quiet{}, s.nodes, 1, netlab.Path{Delay: regionsRTT / 2})
	patient.Transport.(*http.Transport).DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		a, err := s.agentAt(addr)
		if err != nil {
			return nil, err
		}
		return a.host.DialContext(ctx, network, addr)
	}
	return err
}

// agentAt returns the agent that has an address, with any port.
func (s *site) agentAt(addr string) (*agent, error) {
	i := slices.IndexFunc(s.made, func(a *agent) bool { return strings.HasPrefix(addr, a.ip+":") })
	if i < 0 {
		return nil, fmt.Errorf("no agent has the address %q", addr)
	}
	return s.made[i], nil
}

// distantWrites lets ten clients write at one agent. For Consul that agent is the leader, which is Consul's best case.
func (c *cluster) distantWrites(ctx context.Context, f *harness.Figures) error {
	writer := c.last()
	if c.job.System == "consul" {
		var err error
		if writer, err = c.leader(ctx); err != nil {
			return err
		}
	}
	at := cluster{agents: []*agent{writer}}
	if _, _, err := at.write(ctx, load{clients: 10, agents: 1, span: time.Second}); err != nil { // warms up
		return err
	}
	begun := time.Now()
	times, warned, err := at.write(ctx, load{clients: 10, agents: 1, span: 3 * time.Second})
	f.Add("writes of ten clients", "/s", float64(len(times))/time.Since(begun).Seconds())
	f.Millis("write, median", harness.Quantile(times, len(times), 0.5, 0))
	f.Count("writes with a warning", int(warned))
	return err
}

// largeValues writes 600 values of 100 kB in sequence. Like Consul's clients, it does not repeat a refused write.
func (c *cluster) largeValues(ctx context.Context, f *harness.Figures) error {
	value := make([]byte, 100_000)
	_, _ = rand.Read(value) // it never fails
	refused, begun := 0, time.Now()
	for _, path := range numbered("/v1/kv/large/%d", 600) {
		err := send(ctx, "PUT", c.last().url(path), value)
		if errors.Is(err, statusError(http.StatusTooManyRequests)) {
			refused++
		} else if err != nil {
			return err
		}
	}
	f.Millis("time for 600 writes of 100 kB", time.Since(begun))
	f.Add("writes refused with 429", "", float64(refused))
	return nil
}
