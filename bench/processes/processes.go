// Package processes measures libraries with one process for each node, as their users run them. Nodes that share
// a process also share its wake-ups, which are most of the CPU time at low rates.
package processes

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/node"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

const (
	// joinMax is how long a cluster may take to form.
	joinMax = 2 * time.Minute
	// sender is not the first seed, which in some systems has more connections than others.
	sender = 1
	// A system keeps up with a rate if it accepts this share of it, and the 99th percentile of latency is within p99Max.
	acceptedMin = 0.95
	p99Max      = time.Second
	// timeout is how long after the end of a step a node may still get its messages.
	timeout = 3 * time.Second
)

type settings struct {
	program            string
	size               int
	rates              []int
	settle, idle, hold time.Duration
	age                time.Duration
}

// Workload measures the join, the idle nodes, and then one sender at rising rates.
func Workload() harness.Workload {
	s := &settings{rates: []int{35, 100, 300, 1000, 3000, 5000, 10000, 20000, 30000}}
	return harness.Workload{
		Name: "processes", About: "one process for each node: CPU, resident memory, latency and the highest rate",
		Systems: []string{"hearsay", "gossipsub", "memberlist", "memberlist-udp", "serf"}, Nodes: []int{16}, Runs: 3, Isolated: true,
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&s.program, "program", "", "the `file` of a program in node, for one system (default: build it from this checkout)")
			flags.IntVar(&s.size, "size", 64, "`bytes` of a payload")
			harness.Numbers(flags, &s.rates, "rates", "messages a second of the steps", 1)
			flags.DurationVar(&s.settle, "settle", 10*time.Second, "pause after the join, in which its rumors end")
			flags.DurationVar(&s.idle, "idle", 10*time.Second, "length of the idle phase")
			flags.DurationVar(&s.hold, "hold", 4*time.Second, "length of a step")
			flags.DurationVar(&s.age, "age", 0, "for how long each rate is sent before its step; hearsay's messages expire after a minute")
		},
		Build: func(ctx context.Context, j harness.Job) (err error) {
			if s.program == "" {
				library, _, _ := strings.Cut(j.System, "-")
				_, err = harness.Output(exec.CommandContext(ctx, "go", "build", "-o", j.Program, "./node/"+library))
			}
			return err
		},
		Measure: s.measure,
	}
}

func (s *settings) measure(ctx context.Context, j harness.Job, f *harness.Figures) (err error) {
	if s.size < node.SizeMin {
		return fmt.Errorf("-size %d: want %d or more", s.size, node.SizeMin)
	}
	if s.idle <= 0 || s.hold <= 0 || s.age < 0 {
		return errors.New("-idle and -hold must be above 0, and -age must not be negative")
	}
	dir, err := os.MkdirTemp("", "processes")
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var c cluster
	defer func() {
		c.kill()
		err = errors.Join(err, context.Cause(ctx), os.RemoveAll(dir))
	}()
	for range j.Nodes {
		p, err := startProcess(ctx, cmp.Or(s.program, j.Program))
		if err != nil {
			return err
		}
		c = append(c, p)
	}
	patience := time.AfterFunc(joinMax, func() { stop(errors.New("the cluster has not formed")) })
	took, cpu, err := c.during(func() error { return c.form(j.System, s.size, dir) })
	patience.Stop()
	if err != nil {
		return err
	}
	f.Add("time to form", "s", took.Seconds())
	f.Add("total CPU to form", "s", cpu.Seconds())
	if err := s.rest(ctx, c, f); err != nil {
		return err
	}
	return s.raise(ctx, c, f)
}

// rest measures the idle cluster.
func (s *settings) rest(ctx context.Context, c cluster, f *harness.Figures) error {
	if err := harness.Sleep(ctx, s.settle); err != nil {
		return err
	}
	took, cpu, err := c.during(func() error { return harness.Sleep(ctx, s.idle) })
	f.Add("idle CPU of a node", "µs/s", harness.Per(cpu.Microseconds(), took.Seconds()*float64(len(c))))
	for _, p := range c {
		f.Add("resident memory of a node", "MB", float64(p.Number("status", "VmRSS:"))/1000)
		f.Add("of which anonymous", "MB", float64(p.Number("status", "RssAnon:"))/1000)
	}
	return err
}

// raise ends when the system does not keep up. A step that only loses messages does not end it.
func (s *settings) raise(ctx context.Context, c cluster, f *harness.Figures) error {
	var whole, kept, next int
	var steps harness.Figures
	for _, rate := range s.rates {
		aging, step := s.stepsAt(rate, next)
		next = step.First + step.Messages
		aged, err := c[sender].call(node.Command{Send: &aging})
		if err != nil {
			return err
		}
		if aged.Messages < aging.Messages {
			return fmt.Errorf("at %d/s, the sender accepted only %d of the %d messages that age the stream", rate, aged.Messages, aging.Messages)
		}
		o, err := c.offer(ctx, step)
		if err != nil {
			return err
		}
		at := fmt.Sprintf("at %d/s: ", rate)
		steps.Millis(at+"median time to all nodes", o.toAll)
		steps.Millis(at+"p99", o.p99)
		steps.Add(at+"CPU a delivery", "µs", harness.Per(o.cpu.Microseconds(), o.deliveries))
		steps.Count(at+"missed by some node", o.missed)
		if !o.keepsUp(step) {
			break
		}
		if whole == kept && o.missed == 0 {
			whole = rate
		}
		kept = rate
	}
	f.Add("all arrives", "/s", float64(whole))
	f.Add("keeps up", "/s", float64(kept))
	*f = append(*f, steps...)
	return nil
}

// stepsAt returns the messages that age a stream, and those that follow them and are measured.
func (s *settings) stepsAt(rate, first int) (aging, measured node.Step) {
	messages := func(d time.Duration) int { return int(math.Ceil(float64(rate) * d.Seconds())) }
	aging = node.Step{First: first, Messages: messages(s.age), Rate: rate}
	return aging, node.Step{First: first + aging.Messages, Messages: messages(s.hold), Rate: rate}
}

// offer runs one step. CPU time counts while the sender sends, and includes the nodes' background work.
func (c cluster) offer(ctx context.Context, step node.Step) (outcome, error) {
	sending, cpu, err := c.during(func() error {
		sent, err := c[sender].call(node.Command{Send: &step})
		step.Messages = sent.Messages
		return err
	})
	if err != nil {
		return outcome{}, err
	}
	receivers := slices.Delete(slices.Clone(c), sender, sender+1)
	counts, err := receivers.ask(node.Command{Count: &step})
	if err != nil {
		return outcome{}, err
	}
	if err := receivers.await(ctx, step); err != nil {
		return outcome{}, err
	}
	reports, err := receivers.ask(node.Command{Report: &step})
	if err != nil {
		return outcome{}, err
	}
	o := judge(step.Messages, reports)
	o.sending, o.cpu = sending, cpu
	for _, r := range counts {
		o.deliveries += r.Messages
	}
	return o, nil
}

// await waits until all nodes have all messages of a step, or for the timeout.
func (c cluster) await(ctx context.Context, step node.Step) error {
	end := time.Now().Add(timeout)
	for len(c) > 0 && time.Now().Before(end) {
		r, err := c[0].call(node.Command{Count: &step})
		if err != nil {
			return err
		}
		if r.Messages == step.Messages {
			c = c[1:]
		} else if err := harness.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}
