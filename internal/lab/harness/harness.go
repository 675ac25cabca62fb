// Package harness runs the benchmarks that compare hearsay with other systems.
//
// A [Workload] says what to do with a system and which figures to note. The harness does the rest
// in the same way for all: it reads the command line, lets the systems take turns, gives each
// measurement a process of its own, and prints a table. The module bench has the workloads and
// the adapters of the systems.
package harness

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// Workload is one kind of measurement.
type Workload struct {
	Name, About string
	// Systems, Cases, Nodes and Runs are the defaults of the flags of these names. More are the
	// systems that are measured only on request.
	Systems, More, Cases []string
	Nodes                []int
	Runs                 int
	// Virtual measurements use virtual time, so several can run at once.
	Virtual bool
	// Isolated measurements get a network namespace of their own (Linux).
	Isolated bool

	// Flags adds flags of its own. May be nil.
	Flags func(*flag.FlagSet)
	// Jobs replaces [Plan.Jobs]. May be nil.
	Jobs func(Plan) []Job
	// Build writes the program that the jobs of a case and system need to [Job.Program]. May be nil.
	Build func(context.Context, Job) error
	// Measure makes one measurement, in a process that does nothing else.
	Measure func(context.Context, Job, *Figures) error
}

// Plan is what the command line asks for.
type Plan struct {
	Systems, Cases []string
	Nodes          []int
	Runs           int
}

// Job is one measurement.
type Job struct {
	Case    string `json:"case,omitempty"`
	Nodes   int    `json:"nodes,omitempty"`
	Run     int    `json:"run"` // from 0
	System  string `json:"system"`
	Program string `json:"program,omitempty"` // see [Workload.Build]
}

// title names the table that a job belongs to.
func (j Job) title() string {
	if j.Nodes == 0 {
		return j.Case
	}
	return strings.TrimPrefix(fmt.Sprintf("%s, %d nodes", j.Case, j.Nodes), ", ")
}

// Jobs returns each combination. Systems alternate (A B A B), so that a slow minute of the
// machine hits all of them.
func (p Plan) Jobs() (jobs []Job) {
	for _, name := range orZero(p.Cases) {
		for _, nodes := range orZero(p.Nodes) {
			for run := range p.Runs {
				for _, system := range p.Systems {
					jobs = append(jobs, Job{Case: name, Nodes: nodes, Run: run, System: system})
				}
			}
		}
	}
	return jobs
}

func orZero[T any](list []T) []T {
	if len(list) == 0 {
		return make([]T, 1)
	}
	return list
}

// Main runs the workload that the command line names, and exits.
func Main(workloads ...Workload) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := Run(ctx, workloads, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Run is [Main] with arguments. It starts this program again for each job, so a test must call
// Main from its TestMain if [IsChild].
func Run(ctx context.Context, workloads []Workload, args []string, stdout, stderr io.Writer) error {
	i := slices.IndexFunc(workloads, func(w Workload) bool { return len(args) > 0 && w.Name == args[0] })
	if i < 0 {
		var text strings.Builder
		for _, w := range workloads {
			fmt.Fprintf(&text, "\n  %-11s %s", w.Name, w.About)
		}
		return fmt.Errorf("name a workload; -h after it lists its flags:%s", &text)
	}
	r := runner{Workload: workloads[i], args: args, progress: stderr}
	plan, err := r.parse()
	if err != nil {
		return err
	}
	if IsChild() {
		return r.child(ctx, stdout)
	}
	jobs := plan.Jobs()
	if r.Jobs != nil {
		jobs = r.Jobs(plan)
	}
	results, err := r.all(ctx, jobs)
	_, werr := io.WriteString(stdout, report(plan.Systems, results)) // what was measured before an error, too
	return cmp.Or(err, werr)
}

// parse reads the flags.
func (r *runner) parse() (Plan, error) {
	p := Plan{Systems: r.Systems, Cases: r.Cases, Nodes: r.Nodes}
	flags := flag.NewFlagSet(r.Name, flag.ContinueOnError)
	flags.SetOutput(r.progress)
	names(flags, &p.Systems, "systems", slices.Concat(r.Systems, r.More))
	if len(r.Cases) > 0 {
		names(flags, &p.Cases, "cases", r.Cases)
	}
	Numbers(flags, &p.Nodes, "nodes", "sizes of clusters", 2)
	flags.IntVar(&p.Runs, "runs", r.Runs, "measurements of each kind")
	flags.StringVar(&r.keep, "keep", "", "append each result to this `file` as JSON; a second run with the same flags skips those in it")
	if r.Flags != nil {
		r.Flags(flags)
	}
	if err := flags.Parse(r.args[1:]); err != nil {
		return p, err
	}
	if flags.NArg() > 0 {
		return p, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	if p.Runs < min(r.Runs, 1) {
		return p, fmt.Errorf("-runs %d: want 1 or more", p.Runs)
	}
	return p, nil
}

// names adds a flag that selects some of the known names.
func names(flags *flag.FlagSet, list *[]string, name string, known []string) {
	choice := strings.Join(known, ",")
	flags.Func(name, fmt.Sprintf("some of %s (default %s)", choice, strings.Join(*list, ",")), func(text string) error {
		*list = strings.Split(text, ",")
		if slices.ContainsFunc(*list, func(s string) bool { return !slices.Contains(known, s) }) {
			return fmt.Errorf("want some of %s", choice)
		}
		return nil
	})
}

// Numbers adds a flag for a list of numbers, none below least. Its default is in *list.
func Numbers(flags *flag.FlagSet, list *[]int, name, usage string, least int) {
	flags.Func(name, fmt.Sprintf("%s, separated by commas (default %v)", usage, *list), func(text string) error {
		*list = nil
		for field := range strings.SplitSeq(text, ",") {
			n, err := strconv.Atoi(field)
			if err != nil || n < least {
				return fmt.Errorf("want numbers of %d or more", least)
			}
			*list = append(*list, n)
		}
		return nil
	})
}

// Sleep waits for d, or until ctx ends, whose error it returns.
func Sleep(ctx context.Context, d time.Duration) error {
	if d > 0 {
		sleep.For(ctx, d)
	}
	return ctx.Err()
}

// Until polls a condition until it holds or ctx ends.
func Until(ctx context.Context, every time.Duration, what string, holds func() bool) error {
	for !holds() {
		if err := Sleep(ctx, every); err != nil {
			return fmt.Errorf("wait until %s: %w", what, err)
		}
	}
	return nil
}
