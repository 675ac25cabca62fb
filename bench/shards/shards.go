// Package shards measures a map of package shard beside a bucket of NATS JetStream. Both keep three copies, in
// memory or on disk, and encrypt all traffic.
package shards

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

const (
	// formMax is how long a cluster may take to form.
	formMax = time.Minute
	// copies is the number of copies of each key, and so the size of the smallest cluster.
	copies = 3
	// membersMax is the size of the largest cluster, since a NATS server's number is the last digit of its ports.
	membersMax = 10
	// fillers is the number of callers that write the keys before a measurement.
	fillers = 16
)

// store is a replicated map, as its callers see it.
type store interface {
	put(ctx context.Context, key, value string) error
	// get fails if the key is missing.
	get(ctx context.Context, key string) (string, error)
	// update replaces a value by a function of it, and loses no concurrent write.
	update(ctx context.Context, key string, change func(string) string) error
}

type settings struct {
	nats, member string
	durable      bool
	operations   []string
	callers      []int
	keys, size   int
	hold         time.Duration
}

// Workload measures the rate and the latency of puts, gets and updates.
func Workload() harness.Workload {
	s := &settings{callers: []int{1, 64}, operations: operations()}
	return harness.Workload{
		Name: "shards", About: "a sharded map beside NATS JetStream: rate and latency of Put, Get and Update",
		Systems: []string{"hearsay", "nats"}, Nodes: []int{3, 6}, Runs: 3, Isolated: true,
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&s.nats, "nats", "nats-server", "the `file` of the NATS server")
			flags.StringVar(&s.member, "member", "", "the `file` of the program node/shard (default: build it)")
			flags.BoolVar(&s.durable, "durable", false, "keep the data in the temporary directory, and sync every write")
			flags.Func("operations", "some of Put,Get,Update (default all)", s.setOperations)
			harness.Numbers(flags, &s.callers, "callers", "concurrent callers", 1)
			flags.IntVar(&s.keys, "keys", 4096, "number of keys")
			flags.IntVar(&s.size, "size", 100, "`bytes` of a value")
			flags.DurationVar(&s.hold, "hold", time.Second, "for how long each operation is measured")
		},
		Build: func(ctx context.Context, j harness.Job) (err error) {
			if j.System == "hearsay" && s.member == "" {
				_, err = harness.Output(exec.CommandContext(ctx, "go", "build", "-o", j.Program, "./node/shard"))
			}
			return err
		},
		Measure: s.measure,
	}
}

// operations returns the names of all operations that can be measured.
func operations() []string { return []string{"Put", "Get", "Update"} }

func (s *settings) setOperations(list string) error {
	s.operations = strings.Split(list, ",")
	for _, name := range s.operations {
		if !slices.Contains(operations(), name) {
			return fmt.Errorf("want some of %s", strings.Join(operations(), ","))
		}
	}
	return nil
}

func (s *settings) measure(ctx context.Context, j harness.Job, f *harness.Figures) (err error) {
	if s.size < 1 || s.hold <= 0 || s.keys < 1 {
		return errors.New("-keys, -size and -hold must be above 0")
	}
	if j.Nodes < copies || j.Nodes > membersMax {
		return fmt.Errorf("-nodes must be from %d to %d", copies, membersMax)
	}
	c := cluster{members: j.Nodes, durable: s.durable}
	if c.dir, err = os.MkdirTemp("", "shards"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	var m store
	if j.System == "nats" {
		m, err = c.startNATS(ctx, s.nats)
	} else {
		m, err = c.startHearsay(ctx, cmp.Or(s.member, j.Program))
	}
	if err != nil {
		return err
	}
	return s.load(ctx, m, f)
}

// load writes all keys, and then measures each operation with each number of callers.
func (s *settings) load(ctx context.Context, m store, f *harness.Figures) error {
	value := "a" + strings.Repeat("x", s.size-1)
	put := func(key string) error { return m.put(ctx, key, value) }
	get := func(key string) error {
		got, err := m.get(ctx, key)
		if err == nil && len(got) != len(value) {
			return fmt.Errorf("the value has %d bytes, want %d", len(got), len(value))
		}
		return err
	}
	update := func(key string) error {
		return m.update(ctx, key, func(old string) string { return old[1:] + old[:1] })
	}
	keys := make([]string, s.keys)
	for i := range keys {
		keys[i] = fmt.Sprint("key-", i)
	}
	if err := fill(keys, put); err != nil {
		return fmt.Errorf("fill the map: %w", err)
	}
	calls := map[string]func(key string) error{"Put": put, "Get": get, "Update": update}
	for _, callers := range s.callers {
		for _, op := range s.operations {
			times, took, err := repeat(callers, keys, s.hold, calls[op])
			if err != nil {
				return fmt.Errorf("%s: %w", op, err)
			}
			name := fmt.Sprintf("%s, %d at a time: ", op, callers)
			f.Add(name+"rate", "/s", harness.Per(len(times), took.Seconds()))
			f.Add(name+"median", "µs", micros(harness.Quantile(times, len(times), 0.5, 0)))
			f.Add(name+"p99", "µs", micros(harness.Quantile(times, len(times), 0.99, 0)))
		}
	}
	return nil
}

// fill writes each key once. Its callers run concurrently, so that durable writes share their syncs.
func fill(keys []string, put func(key string) error) error {
	return benchcluster.Together(fillers, func(caller int) error {
		for i := caller; i < len(keys); i += fillers {
			if err := put(keys[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// cluster describes the processes of a measurement, and has what it must clean up.
type cluster struct {
	members   int
	durable   bool
	dir       string
	processes []*launch.Process
	leave     func() // ends the caller's own part; may be nil
}

func (c *cluster) start(cmd *exec.Cmd) (*launch.Process, error) {
	p, err := launch.Start(cmd)
	if err == nil {
		c.processes = append(c.processes, p)
	}
	return p, err
}

// explain adds what the processes have logged to an error.
func (c *cluster) explain(err error) error {
	for _, p := range c.processes {
		err = fmt.Errorf("%w\n%s", err, &p.Stderr)
	}
	return err
}

func (c *cluster) close() error {
	if c.leave != nil {
		c.leave()
	}
	for _, p := range c.processes {
		p.Kill()
	}
	return os.RemoveAll(c.dir)
}
