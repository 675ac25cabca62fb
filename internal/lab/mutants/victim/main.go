// Command victim is built with the changes of a mutant. It runs schedules one after another until
// one violates an invariant, and prints the result as JSON. It also takes the arguments of hearsay
// sim swarm and hearsay sim replay, and then does the same as these.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/internal/command/simcmd/swarmcmd"
	"github.com/hearsay-gossip/hearsay/internal/lab/mutants"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/stores"
	"github.com/hearsay-gossip/hearsay/internal/sim/swarm"
)

func main() {
	if len(os.Args) > 1 && (os.Args[1] == "swarm" || os.Args[1] == "replay") {
		byHand()
		return
	}
	seed := flag.Uint64("seed", 1, "random seed of the first run")
	runs := flag.Int("runs", 200, "runs at most")
	nodes := flag.Int("nodes", 20, "nodes of a run at most")
	twice := flag.Bool("twice", false, "run each schedule twice and compare")
	alone := flag.Bool("stores", false, "play with stores of shared facts alone")
	oracle := flag.Bool("oracle", false, "count only broken guarantees")
	near := flag.String("near", "", "file of a plan of stores, to be played with other luck each time")
	flag.Parse()
	if *alone {
		plan, err := stores.Near(*near)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		report(playStores(plan, *seed, *runs))
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	var end mutants.End
	s := swarm.Swarm{
		Seed: swarm.Seed(*seed), Runs: *runs, Limits: swarm.Limits{Nodes: *nodes},
		Done: func(o swarm.Outcome) {
			end.Runs++
			if f := o.Result.Found(); f != nil && (!*oracle || o.Result.Violation.Invariant >= check.Guarantee(1)) {
				end.Seed, end.Invariant, end.What = o.Schedule.Seed.String(), f.Invariant, f.What
				cancel()
			}
		},
	}
	if *twice {
		s.Twice = 1
	}
	s.Run(ctx)
	report(end)
}

func report(end mutants.End) {
	if err := json.NewEncoder(os.Stdout).Encode(end); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// playStores runs plans of stores until one violates something.
func playStores(plan func(swarm.Seed) *stores.Plan, seed uint64, runs int) mutants.End {
	sum := stores.Search(plan, swarm.Seed(seed), runs)
	if sum.Found == nil {
		return mutants.End{Runs: sum.Runs}
	}
	return mutants.End{
		Runs: int(sum.Found.Seed-seed) + 1, Seed: swarm.Seed(sum.Found.Seed).String(),
		Invariant: sum.Found.Invariant.String(), What: sum.Found.What,
	}
}

// byHand runs a command line as hearsay sim would.
func byHand() {
	var cli struct {
		Swarm  swarmcmd.Swarm  `cmd:"" help:"Look for schedules that break this build."`
		Replay swarmcmd.Replay `cmd:"" help:"Play one."`
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	parsed := kong.Parse(&cli, kong.BindTo(ctx, (*context.Context)(nil)))
	parsed.FatalIfErrorf(parsed.Run())
}
