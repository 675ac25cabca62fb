// Package shards measures a map of package shard beside a bucket of NATS JetStream, and beside a primary of Valkey with
// two replicas. All keep three copies, in memory or on disk, and encrypt all traffic.
//
// Each case of the workload has a file with its measurements, and each system has a file with its adapter.
package shards

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

const (
	// copies is the number of copies of each key, and so the size of the smallest cluster.
	copies = 3
	// membersMax is the size of the largest cluster, since a NATS server's number is the last digit of its ports.
	membersMax = 10
)

// batchStore is a replicated map, as callers with many keys see it.
type batchStore interface {
	// putAll returns when two copies have all the values.
	putAll(ctx context.Context, values iter.Seq2[string, string]) error
	// getAll returns the values of those keys that exist.
	getAll(ctx context.Context, keys []string) (map[string]string, error)
	// list returns the keys that begin with a prefix, with their values. The prefix ends with a dot.
	list(ctx context.Context, prefix string) (map[string]string, error)
}

// store is a replicated map that also has calls for single keys.
type store interface {
	batchStore
	put(ctx context.Context, key, value string) error
	// get fails if the key is missing.
	get(ctx context.Context, key string) (string, error)
	// update replaces a value by a function of it, and loses no concurrent write.
	update(ctx context.Context, key string, change func(string) string) error
}

type settings struct {
	nats, valkey, member, agent string // programs
	durable                     bool
	operations                  []string
	callers, loads              []int
	keys, size                  int
	cacheMiB                    int64
	hold                        time.Duration
}

// Workload measures the rate, the latency and the CPU time of a map's calls, and its memory.
func Workload() harness.Workload {
	s := &settings{callers: []int{1, 64}, loads: []int{100_000, 1_000_000}, operations: operations()}
	return harness.Workload{
		Name: "shards", About: "a sharded map beside NATS JetStream and Valkey: rate, latency, CPU time and memory",
		Systems: []string{"hearsay", "nats", "valkey", "agents", "groupcache"}, Cases: []string{"calls", "batches", "full", "near"},
		Nodes: []int{3, 6}, Runs: 3, Isolated: true,
		Flags: s.flags, Jobs: jobs, Build: s.build, Measure: s.measure,
	}
}

func (s *settings) flags(flags *flag.FlagSet) {
	flags.StringVar(&s.nats, "nats", "nats-server", "the `file` of the NATS server")
	flags.StringVar(&s.valkey, "valkey", "valkey-server", "the `file` of the Valkey server")
	flags.StringVar(&s.member, "member", "", "the `file` of the program node/shard (default: build it)")
	flags.StringVar(&s.agent, "program", "", "the `file` of hearsay for the agents (default: that of this checkout)")
	flags.BoolVar(&s.durable, "durable", false, "calls, batches: keep the data in the temporary directory, and sync every write")
	flags.Func("operations", "calls: some of "+strings.Join(operations(), ",")+" (default all)", s.setOperations)
	harness.Numbers(flags, &s.callers, "callers", "concurrent callers", 1)
	harness.Numbers(flags, &s.loads, "loads", "batches: ascending numbers of keys to which the map grows", batchKeys)
	flags.IntVar(&s.keys, "keys", 4096, "calls, near: number of keys")
	flags.IntVar(&s.size, "size", 100, "`bytes` of a value")
	flags.Int64Var(&s.cacheMiB, "cache", 128, "full, near: the memory limit of each member, in `MiB`")
	flags.DurationVar(&s.hold, "hold", time.Second, "for how long each operation is measured")
}

// jobs leaves out the systems that lack what a case measures. Only the case calls varies the number of members.
func jobs(p harness.Plan) (all []harness.Job) {
	systemsOf := map[string][]string{
		"calls":   {"hearsay", "nats", "valkey"},
		"batches": {"hearsay", "nats", "valkey", "agents"},
		"full":    {"hearsay", "valkey"},
		"near":    {"hearsay", "groupcache"},
	}
	for _, name := range p.Cases {
		one := p
		one.Cases = []string{name}
		if name != "calls" {
			one.Nodes = []int{copies}
		}
		all = append(all, one.Jobs()...)
	}
	return slices.DeleteFunc(all, func(j harness.Job) bool {
		isTooLarge := j.System == "valkey" && j.Nodes > copies // further replicas would keep further copies
		return isTooLarge || !slices.Contains(systemsOf[j.Case], j.System)
	})
}

func (s *settings) build(ctx context.Context, j harness.Job) (err error) {
	switch {
	case j.System == "hearsay" && s.member == "":
		_, err = harness.Output(exec.CommandContext(ctx, "go", "build", "-o", j.Program, "./node/shard"))
	case j.System == "agents" && s.agent == "":
		err = launch.Build(ctx, "..", j.Program)
	}
	return err
}

func (s *settings) measure(ctx context.Context, j harness.Job, f *harness.Figures) (err error) {
	if s.size < 1 || s.hold <= 0 || s.keys < 1 || s.cacheMiB < 1 {
		return errors.New("-keys, -size, -cache and -hold must be above 0")
	}
	if j.Nodes < copies || j.Nodes > membersMax {
		return fmt.Errorf("-nodes must be from %d to %d", copies, membersMax)
	}
	c := &cluster{members: j.Nodes}
	if j.Case == "full" || j.Case == "near" {
		c.cacheBytes = s.cacheMiB << 20
	} else {
		c.durable = s.durable
	}
	if c.dir, err = os.MkdirTemp("", "shards"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	t := trial{settings: s, cluster: c, figures: f, value: "a" + strings.Repeat("x", s.size-1)}
	return t.run(ctx, j)
}

// run starts the system of a job, and measures its case.
func (t *trial) run(ctx context.Context, j harness.Job) (err error) {
	var m store
	switch j.System {
	case "groupcache":
		return t.nearReads(ctx, newGroupcache(t.value, t.cluster.cacheBytes))
	case "agents":
		overHTTP, err := t.cluster.startAgents(ctx, cmp.Or(t.agent, j.Program))
		if err != nil {
			return err
		}
		return t.batches(ctx, overHTTP)
	case "nats":
		m, err = t.cluster.startNATS(ctx, t.nats)
	case "valkey":
		m, err = t.cluster.startValkey(ctx, t.valkey)
	default:
		m, err = t.cluster.startHearsay(ctx, cmp.Or(t.member, j.Program))
	}
	if err != nil {
		return err
	}
	switch j.Case {
	case "batches":
		return t.batches(ctx, m)
	case "full":
		return t.fullCache(ctx, m)
	case "near":
		return t.nearCache(ctx, m)
	default:
		return t.calls(ctx, m)
	}
}
