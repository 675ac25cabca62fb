package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/internal/command/simcmd/argument"
	"github.com/hearsay-gossip/hearsay/internal/command/simcmd/meter"
	"github.com/hearsay-gossip/hearsay/internal/command/simcmd/picture"
	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
	"github.com/hearsay-gossip/hearsay/internal/sim/scenario"
)

// Cluster is the command "sim cluster".
type Cluster struct {
	Name     string `arg:"" optional:"" name:"scenario" help:"A built-in scenario or a file; the same as --scenario."`
	Scenario string `help:"Name of a built-in scenario (see --list), or a scenario file (default: idle)." placeholder:"NAME"`
	Nodes    *int   `help:"Number of nodes (default: as set in the scenario, or 64)." placeholder:"N"`
	Conditions
	Dead  argument.Share `default:"0" help:"Fraction of nodes that fail silently when the scenario begins, such as 5% or 0.05." placeholder:"F"`
	Seeds int            `default:"1" help:"Run with N random seeds, and print how much each result varies (default: ${default})." placeholder:"N"`
	For   time.Duration  `help:"Run at least this long, even after the scenario has ended." placeholder:"TIME"`
	JSON  bool           `help:"Print JSON." xor:"format"`
	CSV   bool           `help:"Print CSV, with one row for each random seed." xor:"format"`
	Plot  string         `help:"Write a chart of when each node had a correct view of the cluster to this .svg or .png file." placeholder:"FILE"`
	Trace string         `help:"Write each packet and event to this file, as JSON lines." placeholder:"FILE"`
	List  bool           `help:"List the built-in scenarios."`
	Show  string         `help:"Print the source of a built-in scenario." placeholder:"NAME"`

	setting
}

// Help explains the command, for --help.
func (*Cluster) Help() string {
	return "A scenario defines which faults happen and when. " +
		"The report covers convergence, failure detection, false positives, traffic and staleness. " +
		"Invariants are checked continuously, and a violation ends the run. Built-in scenarios: " + names() + ".\n\n" +
		"You can also write your own scenario as a text file. " +
		"The language is described in docs/reference/simulator.md, and --show prints examples. " +
		"In hearsay's source, go doc ./internal/sim/scenario lists every word of the language, " +
		"and go doc ./internal/command/simcmd/clustercmd describes the fields of --json and --csv."
}

// Validate is called by kong after parsing. It reads the scenario, so that its
// mistakes are found before anything runs.
func (c *Cluster) Validate() error {
	if c.List {
		return nil
	}
	if c.Show != "" {
		if _, err := scenario.Text(c.Show); err != nil {
			return fmt.Errorf("--show: %w", err)
		}
		return nil
	}
	errs := []error{
		c.Conditions.check(),
		argument.Fraction("dead", c.Dead),
		argument.Range(c.Seeds >= 1 && c.Seeds <= seedsMax, "seeds", c.Seeds, fmt.Sprintf("1 to %d", seedsMax)),
		argument.Range(c.For >= 0 && c.For <= forMax, "for", c.For, fmt.Sprintf("0s to %v", forMax)),
		picture.Check("plot", c.Plot), argument.File("trace", c.Trace),
	}
	if c.Trace != "" && c.Seeds > 1 {
		errs = append(errs, fmt.Errorf("--trace: %w: leave it out, or --seeds %d", ErrTrace, c.Seeds))
	}
	return errors.Join(append(errs, c.load())...)
}

// Above largeCluster nodes, garbage may take only largeGCPercent of the memory in use. By Go's default it
// would double the gigabytes that the nodes need.
const (
	largeCluster   = 2000
	largeGCPercent = 15
)

// forMax is a year: idle, a cluster of a hundred takes minutes for it.
const forMax = 366 * 24 * time.Hour

// ErrTwoNames is returned if a scenario is named twice.
var ErrTwoNames = errors.New("two scenarios are named")

func (c *Cluster) load() error {
	if c.Scenario != "" && c.Name != "" && c.Name != c.Scenario {
		return fmt.Errorf("%w: %s and %s", ErrTwoNames, c.Name, c.Scenario)
	}
	script, err := load(cmp.Or(c.Scenario, c.Name, "idle"))
	if err != nil {
		return err
	}
	c.setting = c.Conditions.apply(script)
	if c.Nodes == nil {
		c.Nodes = new(script.Nodes())
	}
	if down := int(math.Round(float64(c.Dead) * float64(*c.Nodes))); c.Dead < 1 && *c.Nodes > 0 && down >= *c.Nodes {
		return fmt.Errorf("--dead %w: %v of %s is all of them, and somebody must live", argument.ErrRange, c.Dead, tabular.Plural(*c.Nodes, "node"))
	}
	return checkNodes(script, *c.Nodes)
}

// checkNodes returns an error if a script cannot run on n nodes: because the flag is out of
// range, or because the script names nodes that do not exist.
func checkNodes(script *scenario.Script, n int) error {
	err := script.Check(n)
	if errors.Is(err, scenario.ErrNodes) {
		return argument.Range(false, "nodes", n, fmt.Sprintf("1 to %d", scenario.NodesLimit))
	}
	return err
}

// Run plays the scenario and prints.
func (c *Cluster) Run(ctx context.Context, app *kong.Kong) error {
	switch {
	case c.List:
		return list(app.Stdout)
	case c.Show != "":
		text, err := scenario.Text(c.Show)
		if err != nil {
			return err
		}
		_, err = io.WriteString(app.Stdout, text)
		return err
	}
	trace, closeTrace, err := c.openTrace()
	if err != nil {
		return err
	}
	if *c.Nodes > largeCluster {
		defer debug.SetGCPercent(debug.SetGCPercent(largeGCPercent))
	}
	results, err := c.simulate(ctx, app, trace)
	err = errors.Join(c.interrupted(err, results), closeTrace())
	if len(results) == 0 {
		return err
	}
	if c.Plot != "" {
		err = errors.Join(err, c.draw(results[0]))
	}
	return errors.Join(c.print(app.Stdout, results, err), err)
}

// interrupted says how far a run came before it was interrupted. With several seeds the
// report covers those that were done, with one seed the time that had passed.
func (c *Cluster) interrupted(err error, results []*scenario.Result) error {
	err = meter.Interrupted(err, len(results), c.Seeds, "random seeds")
	if c.Seeds > 1 || len(results) == 0 || !errors.Is(err, meter.ErrInterrupted) {
		return err
	}
	if results[0].JoinTime <= 0 && c.script.Formed() {
		return fmt.Errorf("%w while the cluster formed, before time 0 of the scenario", meter.ErrInterrupted)
	}
	return fmt.Errorf("%w at %v of the scenario", meter.ErrInterrupted, results[0].Length.Round(time.Millisecond))
}

func (c *Cluster) simulate(ctx context.Context, app *kong.Kong, trace io.Writer) ([]*scenario.Result, error) {
	length := max(c.script.Length(), c.For, time.Second)
	bar := meter.New(app.Stderr, c.script.Name, int64(c.Seeds)*length.Milliseconds())
	defer bar.Stop()
	opts := c.options(*c.Nodes, c.Seed)
	opts.Dead, opts.Length, opts.Trace, opts.Timeline = float64(c.Dead), c.For, trace, c.Plot != ""
	return scenario.RunSeeds(ctx, opts, c.Seeds, runtime.GOMAXPROCS(0), progress(bar, length))
}

// progress returns a function for [scenario.RunSeeds] that shows the time of each run on a bar,
// up to length.
func progress(bar *meter.Meter, length time.Duration) func() func(time.Duration) {
	return func() func(time.Duration) {
		counted := int64(0)
		return func(now time.Duration) {
			if ms := min(now, length).Milliseconds(); ms > counted {
				bar.Add(int(ms - counted))
				counted = ms
			}
		}
	}
}

// openTrace opens the file of --trace, if any.
func (c *Cluster) openTrace() (io.Writer, func() error, error) {
	if c.Trace == "" {
		return nil, func() error { return nil }, nil
	}
	file, err := os.Create(c.Trace)
	if err != nil {
		return nil, nil, err
	}
	return file, file.Close, nil
}

func list(w io.Writer) error {
	p := &tabular.Printer{W: w}
	for _, name := range scenario.Names() {
		text, err := scenario.Text(name)
		if err != nil {
			return err
		}
		p.Printf("%-15s %s\n", name, summary(text))
	}
	return p.Err
}
