package consul

import (
	"bytes"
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
	var s settings
	return s.workload(harness.Workload{
		Name: "disk", About: "agents: disk bytes and CPU of writes and registrations, beside Consul", Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			flags.IntVar(&s.keys, "keys", 100_000, "keys of 100 bytes in the store; 0: measure no writes")
			flags.IntVar(&s.services, "services", 10_000, "registrations, measured beside a tenth of them; 0: none")
		},
	}, s.disk)
}

func (s *settings) disk(f *harness.Figures) error {
	if s.keys > 0 {
		if err := s.together(func(all []*cluster) error { return singleWrites(f, all) }); err != nil {
			return err
		}
	}
	for _, n := range []int{s.services / 10, s.services} {
		if n > 0 {
			if err := s.registrations(n, f); err != nil {
				return err
			}
		}
	}
	return nil
}

type pair struct {
	Verb  string `json:",omitempty"`
	Key   string `json:"key"`
	Value []byte `json:"value"`
}

// fill writes the keys, and waits until all agents have them.
func (c *cluster) fill() error {
	pairs := make([]pair, c.of.keys)
	for i := range pairs {
		pairs[i] = pair{Key: fmt.Sprint("app/", i), Value: bytes.Repeat([]byte{'v'}, 100)}
	}
	if c.name == "hearsay" {
		text, _ := json.Marshal(pairs) // cannot fail
		cmd := exec.Command(c.of.hearsay, "kv", "import", "--timeout", "10m", "--http", c.url, "-")
		cmd.Stdin = bytes.NewReader(text)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("import: %w: %s", err, out)
		}
		return await(func() error {
			var errs []error
			for i := range c.agents {
				errs = append(errs, request("GET", fmt.Sprint(c.at(i), "/v1/kv/app/", c.of.keys-1), nil))
			}
			return errors.Join(errs...)
		})
	}
	for part := range slices.Chunk(pairs, 64) {
		var ops []map[string]pair
		for _, p := range part {
			p.Verb = "set"
			ops = append(ops, map[string]pair{"KV": p})
		}
		text, _ := json.Marshal(ops) // cannot fail
		if err := await(func() error { return request("PUT", c.url+"/v1/txn", text) }); err != nil {
			return err
		}
	}
	return nil
}

// together runs the agents of both systems while it measures. hearsay is the first.
func (s *settings) together(measure func(all []*cluster) error) error {
	all := []*cluster{{of: s}}
	defer all[0].stop()
	err := all[0].startHearsay(s.dir, s.agents)
	if s.consul != "" && err == nil {
		all = append(all, &cluster{of: s})
		defer all[1].stop()
		err = all[1].startConsul(s.dir, s.agents)
	}
	if err != nil {
		return err
	}
	return measure(all)
}

// singleWrites measures single writes in a full store. The systems take turns.
func singleWrites(f *harness.Figures, all []*cluster) error {
	const seconds = 30
	for _, c := range all {
		if err := c.fill(); err != nil {
			return err
		}
	}
	time.Sleep(20 * time.Second) // for the saves of all that
	before, used := make([]cost, len(all)), make([]cost, len(all))
	for i, c := range all {
		before[i] = c.cost()
	}
	begun, tick := time.Now(), time.Tick(time.Second)
	for n := range seconds {
		for _, c := range all {
			if err := request("PUT", c.url+"/v1/kv/beat", fmt.Append(nil, n)); err != nil {
				return err
			}
		}
		<-tick
	}
	took := time.Since(begun)
	for i, c := range all {
		used[i] = c.since(before[i])
	}
	for i, c := range all {
		f.Add(c.name+": disk bytes of a write", "kB", float64(used[i].disk)/seconds/1000)
		f.Add(c.name+": CPU at one write a second", "ms/s", used[i].cpu.Seconds()*1000/took.Seconds())
	}
	return errors.Join(durableWrites(f, all...), all[0].join(f))
}

// join measures a new agent of hearsay until it has all keys, and has had time to save them.
func (c *cluster) join(f *harness.Figures) error {
	i := len(c.agents)
	if err := c.addHearsay(c.of.dir); err != nil {
		return err
	}
	err := await(func() error { return request("GET", c.at(i)+"/readyz", nil) })
	time.Sleep(5 * time.Second)
	f.Add(c.name+": CPU of a new agent that fetches and saves all keys", "s", (&cluster{agents: c.agents[i:]}).cost().cpu.Seconds())
	return err
}

// durableWrites notes the median time of a durable write. The clusters take turns.
func durableWrites(f *harness.Figures, all ...*cluster) error {
	const count = 300
	times := make([][]time.Duration, len(all))
	for n := range count {
		for i, c := range all {
			begun := time.Now()
			if err := request("PUT", c.url+"/v1/kv/beat"+c.durable, fmt.Append(nil, "durable", n)); err != nil {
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
func (s *settings) registrations(n int, f *harness.Figures) error {
	c := cluster{of: s}
	defer c.stop()
	if err := c.startHearsay(s.dir, 1); err != nil {
		return err
	}
	before := c.cost()
	for i := range n {
		if err := request("PUT", c.url+"/v1/agent/service/register", fmt.Appendf(nil, `{"Name":"s%d","Port":80,"Check":{"TTL":"1h"}}`, i)); err != nil {
			return err
		}
	}
	used := c.since(before)
	f.Add(fmt.Sprint(n, " registrations: CPU"), "s", used.cpu.Seconds())
	f.Add(fmt.Sprint(n, " registrations: disk bytes"), "MB", float64(used.disk)/1e6)
	return nil
}
