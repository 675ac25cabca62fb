package agents

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// Disk measures single writes in a full store, and registrations. The temporary directory must be on a disk.
func Disk() harness.Workload {
	var s site
	var keys, services int
	return s.workload(harness.Workload{
		Name: "disk", About: "agents: disk bytes and CPU of writes and registrations, beside Consul", Nodes: []int{10}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			s.consulFlag(flags)
			flags.IntVar(&keys, "keys", 100_000, "keys of 100 bytes in the store; 0: measure no writes")
			flags.IntVar(&services, "services", 10_000, "registrations, measured beside a tenth of them; 0: none")
		},
	}, func(ctx context.Context, f *harness.Figures) (err error) {
		if keys > 0 {
			err = s.singleWrites(ctx, keys, f)
		}
		for _, n := range []int{services / 10, services} {
			if n > 0 && err == nil {
				err = s.registrations(ctx, n, f)
			}
		}
		return err
	})
}

type pair struct {
	Verb  string `json:",omitempty"`
	Key   string `json:"key"`
	Value []byte `json:"value"`
}

// fill writes the keys, and waits until all agents have them.
func (c *cluster) fill(ctx context.Context, keys int) error {
	pairs := make([]pair, keys)
	for i := range pairs {
		pairs[i] = pair{Key: fmt.Sprint("app/", i), Value: bytes.Repeat([]byte{'v'}, 100)}
	}
	if c.name != "Consul" {
		text, _ := json.Marshal(pairs) // cannot fail
		cmd := exec.CommandContext(ctx, c.hearsay, "kv", "import", "--timeout", "10m", "--http", c.last().url(""), "-")
		cmd.Stdin = bytes.NewReader(text)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("import: %w: %s", err, out)
		}
		return each(c.agents, func(a *agent) error { return await(ctx, "GET", a.url(fmt.Sprint("/v1/kv/app/", keys-1)), nil) })
	}
	for part := range slices.Chunk(pairs, 64) {
		var ops []map[string]pair
		for _, p := range part {
			p.Verb = "set"
			ops = append(ops, map[string]pair{"KV": p})
		}
		text, _ := json.Marshal(ops) // cannot fail
		if err := await(ctx, "PUT", c.last().url("/v1/txn"), text); err != nil {
			return err
		}
	}
	return nil
}

// singleWrites measures single writes in a full store. The systems take turns.
func (s *site) singleWrites(ctx context.Context, keys int, f *harness.Figures) error {
	const seconds = 30
	defer func() { kill(s.made) }()
	all, err := s.startBoth(ctx)
	if err != nil {
		return err
	}
	for _, c := range all {
		if err := c.fill(ctx, keys); err != nil {
			return err
		}
	}
	time.Sleep(20 * time.Second) // for the saves of all that
	costs := make([]func() cost, len(all))
	for i, c := range all {
		costs[i] = costOf(c.agents...)
	}
	begun, tick := time.Now(), time.Tick(time.Second)
	for n := range seconds {
		for _, c := range all {
			if err := send(ctx, "PUT", c.last().url("/v1/kv/beat"), fmt.Append(nil, n)); err != nil {
				return err
			}
		}
		<-tick
	}
	for i, c := range all {
		used := costs[i]()
		f.Add(c.name+": disk bytes of a write", "kB", float64(used.disk)/seconds/1000)
		f.Add(c.name+": CPU at one write a second", "ms/s", used.cpu.Seconds()*1000/time.Since(begun).Seconds())
	}
	return errors.Join(durableWrites(ctx, f, all...), all[0].join(ctx, f))
}

// join measures a new agent of hearsay until it has all keys, and has had time to save them.
func (c *cluster) join(ctx context.Context, f *harness.Figures) error {
	a, err := c.add(ctx)
	if err != nil {
		return err
	}
	time.Sleep(5 * time.Second)
	f.Add(c.name+": CPU of a new agent that fetches and saves all keys", "s", costSoFar(a).cpu.Seconds())
	return nil
}

// durableWrites notes the median time of a durable write. The clusters take turns.
func durableWrites(ctx context.Context, f *harness.Figures, all ...*cluster) error {
	const count = 300
	times := make([][]time.Duration, len(all))
	for n := range count {
		for i, c := range all {
			begun := time.Now()
			if err := send(ctx, "PUT", c.last().url("/v1/kv/beat"), fmt.Append(nil, "durable", n)); err != nil {
				return err
			}
			times[i] = append(times[i], time.Since(begun))
			time.Sleep(10 * time.Millisecond) // so that what follows a write does not delay the other system
		}
	}
	for i, c := range all {
		f.Millis(c.name+": durable write, median", harness.Quantile(times[i], count, 0.5, 0))
	}
	return nil
}

// registrations measures n registrations at one agent, one after another.
func (s *site) registrations(ctx context.Context, n int, f *harness.Figures) error {
	c := s.ours()
	if err := c.form(ctx, 1); err != nil {
		return err
	}
	defer kill(c.agents)
	since := costOf(c.agents...)
	for i := range n {
		if err := send(ctx, "PUT", c.last().url("/v1/agent/service/register"), fmt.Appendf(nil, `{"Name":"s%d","Port":80,"Check":{"TTL":"1h"}}`, i)); err != nil {
			return err
		}
	}
	used := since()
	f.Add(fmt.Sprint(n, " registrations: CPU"), "s", used.cpu.Seconds())
	f.Add(fmt.Sprint(n, " registrations: disk bytes"), "MB", float64(used.disk)/1e6)
	return nil
}
