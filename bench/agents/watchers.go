package agents

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// herdSize is how many clients watch one large answer.
const herdSize = 100

// Watchers measures what blocking queries cost one agent, or one server of Consul.
func Watchers() harness.Workload {
	s := site{conns: 20_000}
	cases := map[string]func(*cluster, context.Context, *harness.Figures) error{
		"idle": (*cluster).idleWatchers, "checks": (*cluster).largeAnswer, "prefix": (*cluster).largePrefix,
		"datacenter": (*cluster).ownDatacenter, "deletions": (*cluster).otherDeletions,
	}
	return s.workload(harness.Workload{
		Name: "watchers", About: "agents: CPU and memory of a change under blocking queries, beside Consul", Nodes: []int{1}, Runs: 1,
		Cases: slices.Sorted(maps.Keys(cases)), Flags: s.consulFlag,
	}, func(ctx context.Context, f *harness.Figures) error {
		systems := []func(context.Context) (*cluster, error){s.startHearsay}
		if s.consul != "" {
			systems = append(systems, s.startConsul)
		}
		for _, start := range systems { // a new agent for each case, and no other beside it
			c, err := start(ctx)
			if err != nil {
				return err
			}
			if err := cases[s.job.Case](c, ctx, f); err != nil {
				return err
			}
			kill(c.agents)
		}
		return nil
	})
}

// put writes a key at the last agent.
func (c *cluster) put(ctx context.Context, key string, version int) error {
	return send(ctx, "PUT", c.last().url("/v1/kv/"+key), fmt.Appendf(nil, "%0100d", version))
}

// idleWatchers compares writes with and without clients that wait for other keys.
func (c *cluster) idleWatchers(ctx context.Context, f *harness.Figures) error {
	const most, writes = 10_000, 5000
	if err := inParallel(most, func(i int) error { return c.put(ctx, fmt.Sprint("config/", i), 0) }); err != nil {
		return err
	}
	cpu := make(map[int]time.Duration)
	for range turns {
		for _, count := range []int{0, most / 10, most} {
			h, err := c.last().watch(ctx, numbered("/v1/kv/config/%d?", count))
			if err != nil {
				return err
			}
			used := costOf(c.agents...)
			for i := 0; i < writes && err == nil; i++ {
				err = c.put(ctx, "status", i)
			}
			cpu[count] += used().cpu
			if _, failed := h.stop(); err != nil || failed != nil {
				return errors.Join(err, failed)
			}
		}
	}
	f.Millis(c.name+": CPU of a write", cpu[0]/(turns*writes))
	for _, count := range []int{most / 10, most} {
		f.Add(fmt.Sprintf("%s: the same beside %d idle watchers", c.name, count), "times", cpu[count].Seconds()/cpu[0].Seconds())
	}
	return nil
}

// change is what one change costs until all watchers have read their answers.
type change struct {
	cpu         time.Duration
	grown, size float64 // in MB: the agent at its peak, and the answer
}

// measure makes changes under some watchers of a path. Each has another version.
func (c *cluster) measure(ctx context.Context, path string, watchers, changes int, set func(version int) error) (change, error) {
	h, err := c.last().watch(ctx, slices.Repeat([]string{path}, watchers))
	if err != nil {
		return change{}, err
	}
	err = os.WriteFile(c.last().proc("clear_refs"), []byte("5"), 0o200) // forgets the peak
	used, before := costOf(c.agents...), c.last().Number("status", "VmRSS:")
	for i := 0; i < changes && err == nil; i++ {
		err = h.after(func() error { return set(int(time.Now().UnixMicro())) })
	}
	out := change{used().cpu / time.Duration(changes), float64(c.last().Number("status", "VmHWM:")-before) / 1000, float64(h.size.Load()) / 1e6}
	_, failed := h.stop()
	return out, errors.Join(err, failed)
}

// oneAndMany notes the cost of a change under one watcher of a path, and under a herd.
func (c *cluster) oneAndMany(ctx context.Context, f *harness.Figures, what, path string, changes int, set func(version int) error) error {
	one, errOne := c.measure(ctx, path, 1, 10*changes, set)
	many, errMany := c.measure(ctx, path, herdSize, changes, set)
	name := c.name + ", " + what
	f.Add(name+": size of the answer", "MB", many.size)
	f.Millis(name+": CPU of a change under one watcher", one.cpu)
	f.Millis(fmt.Sprintf("%s: under %d", name, herdSize), many.cpu)
	f.Add(name+": memory that they add", "MB", many.grown)
	return errors.Join(errOne, errMany)
}

func (c *cluster) largeAnswer(ctx context.Context, f *harness.Figures) error {
	if err := c.last().fillChecks(ctx); err != nil {
		return err
	}
	return c.oneAndMany(ctx, f, "all checks", checksPath, 1, func(version int) error { return c.last().setChecks(ctx, 0, 1, version) })
}

// prefixPath has 1 MB after fillPrefix.
const prefixPath = "/v1/kv/config/?recurse&"

// fillPrefix writes 4,000 keys with values of 100 bytes.
func (c *cluster) fillPrefix(ctx context.Context) error {
	return inParallel(4000, func(i int) error { return c.put(ctx, fmt.Sprint("config/", i), 0) })
}

func (c *cluster) largePrefix(ctx context.Context, f *harness.Figures) error {
	if err := c.fillPrefix(ctx); err != nil {
		return err
	}
	return c.oneAndMany(ctx, f, "a prefix", prefixPath, 5, func(version int) error { return c.put(ctx, "config/0", version) })
}

// ownDatacenter compares a watcher of the names of 100 services that names the agent's datacenter with one that does not.
func (c *cluster) ownDatacenter(ctx context.Context, f *harness.Figures) error {
	register := func(i, version int) error {
		const instance = `{"Node":"node-%d","Address":"10.0.0.1","Service":{"ID":"i%d","Service":"s%d","Port":80,"Tags":["v%d"]}}`
		return send(ctx, "PUT", c.last().url("/v1/catalog/register"), fmt.Appendf(nil, instance, i%1000, i, i%100, version))
	}
	if err := inParallel(5000, func(i int) error { return register(i, 0) }); err != nil {
		return err
	}
	cpu := make(map[string]time.Duration)
	for _, query := range []string{"", "dc=dc1&", "dc=dc1&", ""} {
		cost, err := c.measure(ctx, "/v1/catalog/services?"+query, 1, 50, func(version int) error { return register(0, version) })
		if err != nil {
			return err
		}
		cpu[query] += cost.cpu / 2
	}
	f.Millis(c.name+": CPU of a change under a watcher of all names", cpu[""])
	f.Millis(c.name+": the same with the agent's own dc", cpu["dc=dc1&"])
	return nil
}

// otherDeletions counts the answers that watchers of 20 prefixes get while other keys are deleted. It takes a minute,
// since hearsay removes tombstones twice in that time.
func (c *cluster) otherDeletions(ctx context.Context, f *harness.Figures) error {
	const prefixes = 20
	if err := inParallel(20*prefixes, func(i int) error { return c.put(ctx, fmt.Sprintf("config/%d/%d", i%prefixes, i), 0) }); err != nil {
		return err
	}
	h, err := c.last().watch(ctx, numbered("/v1/kv/config/%d/?recurse&", prefixes))
	if err != nil {
		return err
	}
	for _, key := range numbered("jobs/%d", 60) {
		err = errors.Join(err, c.put(ctx, key, 0), send(ctx, "DELETE", c.last().url("/v1/kv/"+key), nil), harness.Sleep(ctx, time.Second))
	}
	answers, failed := h.stop()
	f.Count(c.name+": answers to 20 watchers of prefixes during 60 deletions elsewhere", answers)
	return errors.Join(err, failed)
}
