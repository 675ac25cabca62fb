// Command eventbench measures broadcasts in clusters of real nodes on loopback
// sockets, system against system: how long one takes to reach everybody and
// what it costs, how many a second one sender can send, and how many never
// arrive somewhere.
//
// Each measurement runs in a process of its own, and systems take turns, so
// that whatever else the machine does is shared fairly. Standard output gets
// tables in markdown or, with -json, every result; standard error gets progress.
//
//	go run ./eventbench -quick
//	go run ./eventbench -systems hearsay,memberlist -workloads latency -nodes 100
package main

import (
	"context"
	"encoding/json"
	"io"

	"github.com/hearsay-gossip/hearsay/bench/internal/command"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

func main() { command.Main(run) }

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return command.Run("eventbench", args, stderr, parse, func(p plan) error {
		if p.child != nil {
			return runChild(ctx, *p.child, stdout)
		}
		return runTurns(ctx, p, stdout, stderr)
	})
}

// filesFactor is how many times the files of a usual node one may need here: in
// gossipsub it has some twenty connections.
const filesFactor = 4

// runChild makes the one measurement this process is for.
func runChild(ctx context.Context, t turn, stdout io.Writer) error {
	s := systems[t.System]
	if err := benchcluster.RaiseFiles(filesFactor * t.Nodes); err != nil {
		return err
	}
	r, err := measure(ctx, s.open(t.Size), t)
	if err != nil {
		return err
	}
	r.System, r.Version = t.System, benchcluster.Version(s.module)
	return json.NewEncoder(stdout).Encode(r)
}
