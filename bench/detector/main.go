// Command detector measures failure detectors: memberlist's, the library itself,
// and hearsay's, the core itself, both in virtual time, on one model of a
// network, under one schedule of faults.
//
// memberlist runs in bubbles of testing/synctest, over a transport in memory;
// hearsay's core in the simulator. A trial is a script that is played to both:
// the same nodes fail at the same times, and the k-th packet from one node to
// another has the same luck. Standard output gets a table in markdown or, with
// -json, every trial; standard error gets progress.
//
//	go run ./detector -quick
//	go run ./detector -rows crash,cut -nodes 64 -trials 20
package main

import (
	"context"
	"io"

	"github.com/hearsay-gossip/hearsay/bench/internal/command"
	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
)

func main() { command.Main(run) }

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return command.Run("detector", args, stderr, parse, func(p plan) error {
		if p.child != nil {
			return runChild(*p.child, stdout)
		}
		return runAll(ctx, p, stdout, stderr)
	})
}

func runAll(ctx context.Context, p plan, stdout, stderr io.Writer) error {
	results, err := runJobs(ctx, p, stderr)
	if err != nil {
		return err
	}
	if p.json {
		return tabular.WriteJSON(stdout, newReport(p, results))
	}
	_, err = io.WriteString(stdout, markdown(p, results))
	return err
}
