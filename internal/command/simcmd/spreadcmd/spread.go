package spreadcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/internal/command/simcmd/meter"
	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
	"github.com/hearsay-gossip/hearsay/internal/sim/epidemic"
)

// Spread is the command and its subcommands. Without a subcommand it runs one simulation;
// without flags, the example of seven nodes.
type Spread struct {
	Once    Once    `cmd:"" name:"run" default:"withargs" help:"Simulate one protocol (the default)."`
	Compare Compare `cmd:"" help:"Simulate protocols side by side."`
	Size    Size    `cmd:"" help:"Find the fanout and interval that reach all nodes in time."`
}

// Help explains the toy, for "hearsay sim spread --help".
func (Spread) Help() string {
	return `Without flags, the command runs a small example with seven nodes (A-G), a fanout of 3 and three rounds.
One update starts at A, and the command prints what every node knows after each round.
In the example, nodes act one after another, so they can pass on an update in the round in which they
receive it (--order turn). Add --theory to compare both orders with their theoretical predictions.

With --nodes or --trials, all nodes act simultaneously on what they knew at the start of the round
(--order sync). For more than seven nodes, predictions are available only for this order.

"run" is the default subcommand. To list its flags, use "run --help".`
}

// Once is the simulation of one protocol.
type Once struct {
	Model
	Output
	Protocol epidemic.Protocol `default:"push" help:"push, pull, push-pull, infect-and-die, feedback-counter, feedback-coin, blind-counter, blind-coin, median-counter or digest (default: ${default})." placeholder:"NAME"`
	Theory   bool              `help:"After a single small run, show simulated averages and theoretical predictions for both values of --order."`
	Chart    string            `default:"coverage" enum:"coverage,rounds,copies,residue" help:"What to tabulate and to --plot: ${enum}; rounds and copies are shown by cluster size."`
}

// Validate is called by kong after parsing.
func (o *Once) Validate() error {
	return errors.Join(o.Model.check(o.Protocol), o.Output.check(), chartable(o.Model, o.Chart, []epidemic.Protocol{o.Protocol}))
}

// Run simulates and prints.
func (o *Once) Run(ctx context.Context, app *kong.Kong) error {
	cfg, err := o.config(o.Protocol)
	if err != nil {
		return err
	}
	if o.Chart != "coverage" {
		return o.sweep(ctx, app, o.Model, []epidemic.Protocol{o.Protocol}, o.Chart)
	}
	run, err := simulate(ctx, app, cfg, cfg.Protocol.String())
	if run == nil {
		return err
	}
	if cfg.Nodes <= epidemic.StoryMaxNodes && cfg.Trials == 1 {
		if run.tale, err = tell(ctx, cfg); err != nil {
			return err
		}
	}
	if plotErr := o.plot(func() *figure { return coverage([]*outcome{run}) }); plotErr != nil {
		return plotErr
	}
	switch {
	case o.JSON:
		return errors.Join(tabular.WriteJSON(app.Stdout, run.report()), err)
	case o.CSV:
		return errors.Join(run.writeCSV(app.Stdout), err)
	case run.tale != nil:
		return errors.Join(run.tale.write(app.Stdout, o.Theory), err)
	default:
		return errors.Join(run.write(app.Stdout), err)
	}
}

// outcome is a simulation and its theory.
type outcome struct {
	cfg    epidemic.Config
	result *epidemic.Result
	theory epidemic.Prediction
	tale   *tale // node by node, if the cluster is small and the run is one
}

// simulate runs cfg with a progress bar. An interrupted run returns an error together with
// what was done, or with nil.
func simulate(ctx context.Context, app *kong.Kong, cfg epidemic.Config, label string) (*outcome, error) {
	bar := meter.New(app.Stderr, label, int64(cfg.Trials)*int64(cfg.Live())*int64(cfg.Updates))
	defer bar.Stop()
	result, err := epidemic.Run(ctx, cfg, bar.Add)
	if result == nil {
		return nil, err
	}
	err = meter.Interrupted(err, result.Done, cfg.Trials, fmt.Sprintf("trials of %v", cfg.Protocol))
	if result.Done == 0 {
		return nil, err
	}
	return &outcome{cfg: cfg, result: result, theory: epidemic.Predict(cfg)}, err
}
