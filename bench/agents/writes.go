package agents

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

const (
	writers = 16
	// manyClients is the size of a load that saturates both systems.
	manyClients = 64
	// turns is how often each system gets the clients.
	turns = 3
)

// Writes measures default writes of keys, which wait for two disks in both systems. The temporary directory must be on a disk.
func Writes() harness.Workload {
	var s site
	var span time.Duration
	var keys int
	var other string
	return s.workload(harness.Workload{
		Name: "writes", About: "agents: time and rate of writes beside Consul, and the time of an import", Nodes: []int{3, 10}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			s.consulFlag(flags)
			flags.DurationVar(&span, "span", 2*time.Second, "length of one turn of a system; 0: measure only imports")
			flags.IntVar(&keys, "keys", 100_000, "keys of 100 bytes that hearsay imports at the end; 0: none")
			flags.StringVar(&other, "other", "", "the `file` of another hearsay, to compare the imports")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if s.nodes < servers {
			return errors.New("want 3 nodes or more")
		}
		if span > 0 {
			if err := s.timeWrites(ctx, f, span); err != nil {
				return err
			}
		}
		if keys == 0 {
			return nil
		}
		return s.timeImports(ctx, f, keys, other)
	})
}

// timeWrites measures each load in both systems. If all of Consul's agents are servers, its clients write at the
// leader, which is its best case.
func (s *site) timeWrites(ctx context.Context, f *harness.Figures, span time.Duration) error {
	all, err := s.startBoth(ctx)
	if err != nil {
		return err
	}
	defer kill(s.made)
	time.Sleep(5 * time.Second) // for the joins
	if s.nodes == servers && len(all) > 1 {
		leader, err := all[1].leader(ctx)
		if err != nil {
			return err
		}
		all[1].agents = append(slices.DeleteFunc(all[1].agents, func(a *agent) bool { return a == leader }), leader)
	}
	err = errors.Join(
		takeTurns(ctx, f, all, "one client", load{clients: 1, agents: 1, span: span}),
		takeTurns(ctx, f, all, "64 clients at one agent", load{clients: manyClients, agents: 1, span: span}),
	)
	if err != nil || s.nodes <= servers+1 {
		return err
	}
	return takeTurns(ctx, f, all, "64 clients at several agents", load{clients: manyClients, agents: s.nodes - servers, span: span})
}

// leader returns the leader of a cluster of Consul.
func (c *cluster) leader(ctx context.Context) (*agent, error) {
	addr, _, err := request(ctx, "GET", c.last().url("/v1/status/leader"), nil)
	if err != nil {
		return nil, err
	}
	return c.agentAt(strings.Trim(string(addr), "\"\n"))
}

// timeImports lets this hearsay and another one take turns at an import into a new cluster.
func (s *site) timeImports(ctx context.Context, f *harness.Figures, keys int, other string) error {
	all := []*cluster{s.ours()}
	if other != "" {
		all = append(all, &cluster{site: s, name: "other", program: other})
	}
	times := make([][]time.Duration, len(all))
	for range turns {
		for i, c := range all {
			c.agents = nil
			if err := c.form(ctx, s.nodes); err != nil {
				return err
			}
			begun := time.Now()
			if err := c.fill(ctx, keys); err != nil {
				return err
			}
			times[i] = append(times[i], time.Since(begun))
			kill(c.agents)
		}
	}
	for i, c := range all {
		f.Millis(c.name+": import until all agents have it, median", harness.Quantile(times[i], turns, 0.5, 0))
	}
	return nil
}

// load is clients that write one key after another at the last agents.
type load struct {
	clients, agents int
	span            time.Duration
}

// takeTurns gives a load to each cluster in turn, and notes the medians.
func takeTurns(ctx context.Context, f *harness.Figures, all []*cluster, name string, l load) error {
	type result struct {
		times  []time.Duration
		pauses []time.Duration // between two answers, on average in each turn
		cpu    time.Duration
		warned int64
	}
	results := make([]result, len(all))
	for range turns {
		for i, c := range all {
			r, used, begun := &results[i], costOf(c.agents...), time.Now()
			times, warned, err := c.write(ctx, l)
			if err != nil {
				return err
			}
			r.pauses = append(r.pauses, time.Since(begun)/time.Duration(len(times)))
			time.Sleep(l.span / 2) // so that what follows the writes does not delay the other system
			r.times, r.cpu, r.warned = append(r.times, times...), r.cpu+used().cpu, r.warned+warned
		}
	}
	for i, c := range all {
		r, name := &results[i], c.name+", "+name
		f.Millis(name+": write, median", harness.Quantile(r.times, len(r.times), 0.5, 0))
		f.Add(name+": writes, median of the turns", "/s", 1/harness.Quantile(r.pauses, turns, 0.5, 0).Seconds())
		f.Millis(name+": CPU of all agents for a write", r.cpu/time.Duration(len(r.times)))
		if i == 0 {
			f.Add(name+": writes with a warning", "", float64(r.warned))
		}
	}
	return nil
}

// write returns how long each write of a load took, and how many answers had a warning.
func (c *cluster) write(ctx context.Context, l load) ([]time.Duration, int64, error) {
	var warnings atomic.Int64
	times, end := make([][]time.Duration, l.clients), time.Now().Add(l.span)
	err := benchcluster.Together(l.clients, func(i int) error {
		a := c.agents[len(c.agents)-1-i%l.agents]
		for n := 0; n == 0 || time.Now().Before(end); n++ {
			begun := time.Now()
			_, header, err := request(ctx, "PUT", a.url(fmt.Sprintf("/v1/kv/load/%d/%d", i, n%100)), fmt.Appendf(nil, "%0100d", begun.UnixNano()))
			if err != nil {
				return err
			}
			times[i] = append(times[i], time.Since(begun))
			if header.Get(api.ProblemHeader) != "" { // too few disks give one, too
				warnings.Add(1)
			}
		}
		return nil
	})
	return slices.Concat(times...), warnings.Load(), err
}
