// Package shards measures a map of package shard beside a bucket of NATS JetStream. Both keep three copies in the
// memory of three processes, and encrypt all traffic.
package shards

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// formMax is how long a cluster may take to form.
const formMax = time.Minute

// store is a replicated map, as its callers see it.
type store interface {
	put(ctx context.Context, key, value string) error
	// get fails if the key is missing.
	get(ctx context.Context, key string) (string, error)
	// update replaces a value by a function of it, and loses no concurrent write.
	update(ctx context.Context, key string, change func(string) string) error
}

type settings struct {
	nats       string
	callers    []int
	keys, size int
	hold       time.Duration
}

// Workload measures the rate and the latency of puts, gets and updates.
func Workload() harness.Workload {
	s := &settings{callers: []int{1, 64}}
	return harness.Workload{
		Name: "shards", About: "a sharded map beside NATS JetStream: rate and latency of Put, Get and Update",
		Systems: []string{"hearsay", "nats"}, Runs: 3, Isolated: true,
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&s.nats, "nats", "nats-server", "the `file` of the NATS server")
			harness.Numbers(flags, &s.callers, "callers", "concurrent callers", 1)
			flags.IntVar(&s.keys, "keys", 4096, "number of keys")
			flags.IntVar(&s.size, "size", 100, "`bytes` of a value")
			flags.DurationVar(&s.hold, "hold", time.Second, "for how long each operation is measured")
		},
		Build: func(ctx context.Context, j harness.Job) (err error) {
			if j.System == "hearsay" {
				_, err = harness.Output(exec.CommandContext(ctx, "go", "build", "-o", j.Program, "./node/shard"))
			}
			return err
		},
		Measure: s.measure,
	}
}

func (s *settings) measure(ctx context.Context, j harness.Job, f *harness.Figures) (err error) {
	if s.size < 1 || s.hold <= 0 || s.keys < 1 {
		return errors.New("-keys, -size and -hold must be above 0")
	}
	var c cluster
	if c.dir, err = os.MkdirTemp("", "shards"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	var m store
	if j.System == "nats" {
		m, err = c.startNATS(ctx, s.nats)
	} else {
		m, err = c.startHearsay(ctx, j.Program)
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
		if err := put(keys[i]); err != nil {
			return fmt.Errorf("fill the map: %w", err)
		}
	}
	for _, callers := range s.callers {
		for _, op := range []struct {
			name string
			call func(key string) error
		}{{"Put", put}, {"Get", get}, {"Update", update}} {
			times, took, err := repeat(callers, keys, s.hold, op.call)
			if err != nil {
				return fmt.Errorf("%s: %w", op.name, err)
			}
			name := fmt.Sprintf("%s, %d at a time: ", op.name, callers)
			f.Add(name+"rate", "/s", harness.Per(len(times), took.Seconds()))
			f.Add(name+"median", "µs", micros(harness.Quantile(times, len(times), 0.5, 0)))
			f.Add(name+"p99", "µs", micros(harness.Quantile(times, len(times), 0.99, 0)))
		}
	}
	return nil
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// cluster has what a measurement must clean up.
type cluster struct {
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
