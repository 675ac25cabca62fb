package agents

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// Changes measures how long single changes take in clusters that are otherwise idle. The systems take turns
// with each change, so that a machine whose speed drifts favors none.
func Changes() harness.Workload {
	var s site
	var keys, count int
	var others []string
	return s.workload(harness.Workload{
		Name: "changes", About: "agents: time of a durable write, a health change and a registration, beside Consul", Nodes: []int{10}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			s.consulFlag(flags)
			flags.IntVar(&keys, "keys", 100_000, "keys of 100 bytes in the store")
			flags.IntVar(&count, "changes", 40, "health changes, and registrations")
			flags.Func("other", "the `file` of another build of hearsay to measure; may be repeated", func(file string) error {
				others = append(others, file)
				return nil
			})
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if s.nodes < servers+2 || keys < 1 {
			return errors.New("want 5 nodes or more, and a key")
		}
		all, err := s.startBoth(ctx)
		for _, program := range others {
			c := s.ours()
			c.name, c.program = filepath.Base(program), program
			all, err = append(all, c), errors.Join(err, c.form(ctx, s.nodes))
		}
		if err != nil {
			return err
		}
		for _, c := range all {
			if err := errors.Join(c.offerWeb(ctx, instancesEach), c.fill(ctx, keys)); err != nil {
				return err
			}
		}
		time.Sleep(10 * time.Second) // for the saves of all that
		return errors.Join(durableWrites(ctx, f, all...), serviceChanges(ctx, f, all, count))
	})
}

// serviceChanges notes the median times until a blocking query at another agent has a change.
func serviceChanges(ctx context.Context, f *harness.Figures, all []*cluster, count int) error {
	const service = `{"ID":"extra","Name":"web","Port":80,"Check":{"TTL":"1h","Status":"passing"}}`
	registrations, failures := make([][]time.Duration, len(all)), make([][]time.Duration, len(all))
	for range count {
		for i, c := range all {
			owner, others := c.agents[len(c.agents)-2], len(c.agents)*instancesEach
			put := func(path, body string) func() error {
				return func() error { return send(ctx, "PUT", owner.url("/v1/agent/"+path), []byte(body)) }
			}
			registered, errRegister := timed(ctx, put("service/register", service), []*agent{c.last()}, returns(passing, others+1))
			failed, errFail := timed(ctx, put("check/fail/service:extra", ""), []*agent{c.last()}, returns(passing, others))
			if err := errors.Join(errRegister, errFail, put("service/deregister/extra", "")()); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			registrations[i], failures[i] = append(registrations[i], registered...), append(failures[i], failed...)
		}
	}
	for i, c := range all {
		f.Millis(c.name+": registration until a blocking query has it, median", harness.Quantile(registrations[i], count, 0.5, 0))
		f.Millis(c.name+": health change until a blocking query has it, median", harness.Quantile(failures[i], count, 0.5, 0))
	}
	return nil
}
