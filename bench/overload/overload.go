// Package overload measures what a cluster still delivers when it is offered more messages than a
// shared link or a CPU quota carries, and how soon it calms down afterwards. Each node is a process
// in a network namespace of its own.
//
// The steps of the load are short, and each inherits the backlog of the previous step. A delivery belongs to the step in
// which it arrives. Traffic is counted before it enters the link, so it includes dropped packets. In the case cpu, nodes
// and clients together need about one CPU, so the quota was the bottleneck only if "CPU of a node" has reached it.
package overload

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/system"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// The cases.
const (
	caseLink = "link"
	caseCPU  = "cpu"
)

const (
	// settle lets the rumors of the joins end.
	settle = 3 * time.Second
	// sizeMax leaves room for Consul's own fields in an event of 512 bytes.
	sizeMax = 300
	// sampleEvery is the resolution of the time to calm down.
	sampleEvery = 250 * time.Millisecond
)

// loads are the steps of a run, as multiples of the capacity. The first is the normal load.
var loads = []float64{0.1, 0.25, 0.5, 1, 2, 3}

// settings are the flags.
type settings struct {
	program, other, consul         string
	size, clients, kbit            int
	cpu, cpuCapacity               float64
	queue                          time.Duration
	deadline, step, hold, patience time.Duration
	plan                           harness.Plan
}

// Workload raises the rate of messages by steps, and then returns to the first.
func Workload() harness.Workload {
	var s settings
	return harness.Workload{
		Name: "overload", About: "useful deliveries at up to three times what a link or a CPU quota carries, and the recovery",
		Systems: []string{"hearsay", "memberlist", "consul"}, More: []string{"other"},
		Cases: []string{caseLink, caseCPU}, Nodes: []int{6}, Runs: 1,
		Flags: s.flags,
		Jobs: func(p harness.Plan) []harness.Job {
			s.plan = p
			return p.Jobs()
		},
		Build: func(ctx context.Context, j harness.Job) error {
			if err := s.validate(); err != nil {
				return err
			}
			if err := s.supported(); err != nil || j.System != "hearsay" || s.program != "" {
				return err
			}
			return launch.Build(ctx, "..", j.Program)
		},
		Measure: func(ctx context.Context, j harness.Job, f *harness.Figures) error {
			if index, err := strconv.Atoi(os.Getenv(nodeVariable)); err == nil {
				return serveMemberlist(ctx, index, s.size)
			}
			s.program = cmp.Or(s.program, j.Program)
			return s.measure(ctx, j, f)
		},
	}
}

func (s *settings) flags(flags *flag.FlagSet) {
	flags.StringVar(&s.program, "program", "", "the `file` of hearsay to measure (default: that of this checkout)")
	flags.StringVar(&s.other, "other", "", "the `file` of another build of hearsay, for the system other")
	flags.StringVar(&s.consul, "consul", os.Getenv("CONSUL"), "the `file` of Consul; $CONSUL sets the default")
	flags.IntVar(&s.size, "size", 256, "`bytes` of a payload")
	flags.IntVar(&s.clients, "clients", 128, "requests that may be open at a node; a message that finds as many is not sent")
	flags.IntVar(&s.kbit, "kbit", 32, "link: the shared link has so many kbit/s for each node")
	flags.DurationVar(&s.queue, "queue", 500*time.Millisecond, "link: length of its queue")
	flags.Float64Var(&s.cpu, "cpu", 0.1, "cpu: the share of a CPU that each node gets")
	flags.Float64Var(&s.cpuCapacity, "capacity", 2000, "cpu: the messages a second that the best system carries with that quota on this machine")
	flags.DurationVar(&s.deadline, "deadline", 2*time.Second, "a delivery is useful until so long after its message was due")
	flags.DurationVar(&s.step, "step", 5*time.Second, "length of each step but the highest")
	flags.DurationVar(&s.hold, "hold", 10*time.Second, "length of the highest step")
	flags.DurationVar(&s.patience, "patience", 15*time.Second, "longest wait for the recovery")
}

// validate checks the flags for all jobs, so that none fails for them after minutes.
func (s *settings) validate() error {
	var errs []error
	want := func(holds bool, what string) {
		if !holds {
			errs = append(errs, errors.New("want "+what))
		}
	}
	want(s.size >= system.IDSize && s.size <= sizeMax, fmt.Sprintf("a -size of %d to %d", system.IDSize, sizeMax))
	want(s.clients > 0 && s.kbit > 0 && s.cpuCapacity > 0, "-clients, -kbit and -capacity above 0")
	want(s.cpu >= 0.01, "a -cpu of 0.01 or more")
	want(min(s.queue, s.deadline, s.step, s.hold, s.patience) >= time.Millisecond, "times of 1ms or more")
	for _, p := range []struct{ name, file string }{{"consul", s.consul}, {"other", s.other}} {
		if slices.Contains(s.plan.Systems, p.name) {
			_, err := exec.LookPath(p.file)
			want(err == nil, fmt.Sprintf("a program in -%s, or -systems without %[1]s", p.name))
		}
	}
	return errors.Join(errs...)
}

// supported returns what this machine lacks for the cases.
func (s *settings) supported() error {
	if err := netlab.Supported(); err != nil || !slices.Contains(s.plan.Cases, caseCPU) {
		return err
	}
	q, err := newQuota(cgroupRoot, 0, s.cpu)
	if err != nil {
		return err
	}
	return q.remove()
}

// capacity is in messages a second. That of a link leaves room for nothing but one copy of each payload
// for each receiver, so no system reaches it.
func (s *settings) capacity(j harness.Job) float64 {
	if j.Case == caseCPU {
		return s.cpuCapacity
	}
	return float64(s.kbit*j.Nodes) * 1000 / 8 / float64(s.size*(j.Nodes-1))
}

func (s *settings) measure(ctx context.Context, j harness.Job, f *harness.Figures) (err error) {
	c, err := newCluster(j.Nodes, newLedger(s.deadline))
	if err != nil {
		return err
	}
	ctx, c.fail = context.WithCancelCause(ctx)
	defer func() {
		if err != nil {
			err = cmp.Or(context.Cause(ctx), err)
		}
		err = errors.Join(err, c.close())
	}()
	if err := c.form(ctx, s.starter(j.System)); err != nil {
		return err
	}
	if err := harness.Sleep(ctx, settle); err != nil {
		return err
	}
	if j.Case == caseCPU {
		err = c.throttle(s.cpu)
	} else {
		err = c.lab.Share(s.kbit*j.Nodes, s.queue)
	}
	if err != nil {
		return err
	}
	r, err := s.run(ctx, c, s.capacity(j))
	if err != nil {
		return err
	}
	r.report(f)
	return nil
}

// run offers each load, and then the normal one until the cluster has recovered.
func (s *settings) run(ctx context.Context, c *cluster, capacity float64) (result, error) {
	r := result{capacity: capacity, nodes: len(c.nodes)}
	g := newGenerator(c.nodes, c.ledger, s.size, s.clients)
	offer := func(load float64, span time.Duration) (sample, error) {
		if err := g.offer(ctx, load*capacity, span); err != nil {
			return sample{}, err
		}
		return c.sample()
	}
	first, err := c.sample()
	r.steps = []sample{first}
	for i := 0; err == nil && i < len(loads); i++ {
		span := s.step
		if i == len(loads)-1 {
			span = s.hold
		}
		var end sample
		end, err = offer(loads[i], span)
		r.steps = append(r.steps, end)
	}
	r.after = []sample{r.steps[len(r.steps)-1]}
	for err == nil && !r.over(s.patience) {
		var next sample
		next, err = offer(loads[0], sampleEvery)
		r.after = append(r.after, next)
	}
	if err != nil {
		return r, err
	}
	r.deaths, err = c.deaths(ctx)
	return r, err
}
