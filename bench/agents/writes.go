package agents

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

const (
	writers = 16
	// turns is how often each system gets the clients.
	turns = 3
)

// Writes measures writes of keys as they are by default, and durable ones. The temporary directory must be on a disk.
func Writes() harness.Workload {
	var s site
	var span time.Duration
	var keys int
	return s.workload(harness.Workload{
		Name: "writes", About: "agents: time and rate of answered and of durable writes, and of an import, beside Consul", Nodes: []int{10}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			s.consulFlag(flags)
			flags.DurationVar(&span, "span", 2*time.Second, "length of one turn of a system")
			flags.IntVar(&keys, "keys", 100_000, "keys of 100 bytes that hearsay imports at the end; 0: none")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if s.nodes <= servers {
			return errors.New("want 4 nodes or more")
		}
		all, err := s.startBoth(ctx)
		if err != nil {
			return err
		}
		time.Sleep(5 * time.Second) // for the joins
		err = errors.Join(
			takeTurns(ctx, f, all, "one client", load{clients: 1, agents: 1, span: span}),
			takeTurns(ctx, f, all, "16 clients at one agent", load{clients: writers, agents: 1, span: span}),
			takeTurns(ctx, f, all, "16 clients at several agents", load{clients: writers, agents: s.nodes - servers, span: span}),
			takeTurns(ctx, f, all, "one client, durable", load{clients: 1, agents: 1, span: span, durable: true}),
			takeTurns(ctx, f, all, "16 clients at one agent, durable", load{clients: writers, agents: 1, span: span, durable: true}),
		)
		if err != nil || keys == 0 {
			return err
		}
		begun := time.Now()
		err = all[0].fill(ctx, keys)
		f.Add("hearsay: import until all agents have it", "keys/s", float64(keys)/time.Since(begun).Seconds())
		return err
	})
}

// load is clients that write one key after another at the last agents.
type load struct {
	clients, agents int
	span            time.Duration
	durable         bool // each write waits for three disks in hearsay; in Consul any write waits for two of three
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
	query := ""
	if l.durable {
		query = c.durable
	}
	err := benchcluster.Together(l.clients, func(i int) error {
		a := c.agents[len(c.agents)-1-i%l.agents]
		for n := 0; n == 0 || time.Now().Before(end); n++ {
			begun := time.Now()
			_, header, err := request(ctx, "PUT", a.url(fmt.Sprintf("/v1/kv/load/%d/%d%s", i, n%100, query)), fmt.Appendf(nil, "%0100d", begun.UnixNano()))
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
