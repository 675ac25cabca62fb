package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

type benchCmd struct {
	Cluster benchClusterCmd `cmd:"" help:"Benchmark a cluster of real nodes that run in this process and communicate over loopback sockets."`
}

// benchClusterCmd makes one measurement. Comparisons with other libraries, and
// medians over several runs, are the work of the module bench.
type benchClusterCmd struct {
	Nodes     int           `default:"100" placeholder:"N" help:"Number of nodes. All join the same seeds at the same time (default: ${default})."`
	JSON      bool          `name:"json" help:"Print JSON."`
	Metadata  int           `placeholder:"BYTES" help:"Size of the metadata that each node publishes. If it is above 0, each node also has a subscriber for its events."`
	Seeds     int           `default:"1" placeholder:"N" help:"Number of seed nodes. The seeds start first, and every node uses the same seed list (default: ${default})."`
	Disk      bool          `help:"Give each node a temporary data directory, which is removed when the benchmark ends."`
	Facts     int           `placeholder:"N" help:"Number of 100-byte KV entries that a seed writes before the other nodes join. The join time then includes syncing these entries to all nodes."`
	WaitReady bool          `help:"Call WaitReady on each node, so that the join time includes waiting for all nodes to become ready."`
	Patience  time.Duration `default:"2m" help:"Maximum time to wait for all nodes to discover each other, and later to detect a crash (default: ${default})."`
	Settle    time.Duration `default:"10s" help:"Time to wait between the end of the join phase and the start of the idle phase (default: ${default})."`
	Idle      time.Duration `default:"15s" help:"How long to measure the resource usage of the idle cluster (default: ${default})."`

	ShareSignatures bool `help:"Verify each signature once for all nodes, instead of at each node. A large cluster then forms much sooner, but CPU time and heap are understated."`
}

// benchPoll is how often the benchmark checks whether all views are full. A check is cheap.
const benchPoll = 5 * time.Millisecond

func (c *benchClusterCmd) Run(t *terminal) error {
	options := benchcluster.Options{
		Nodes: c.Nodes, Patience: c.Patience, Poll: benchPoll, Settle: c.Settle, Idle: c.Idle,
	}
	setup := benchcluster.Setup{
		Sealed: true, Metadata: c.Metadata, Seeds: c.Seeds, Disk: c.Disk, Facts: c.Facts, WaitReady: c.WaitReady,
		ShareSignatures: c.ShareSignatures,
	}
	if err := errors.Join(options.Validate(), setup.Validate()); err != nil {
		return errors.Join(err, silent{errUsage})
	}
	if err := benchcluster.RaiseFiles(c.Nodes); err != nil {
		return err
	}
	if !c.JSON {
		fmt.Fprintf(t.stderr, "%d nodes join each other, rest for %v, and are measured for %v\n", c.Nodes, c.Settle, c.Idle)
	}
	result, err := benchcluster.Run(t.ctx, benchcluster.NewNodes(setup), options)
	if err != nil {
		return err
	}
	result.Library, result.Version = benchcluster.Library, version()
	result.Sealed, result.Metadata = setup.Sealed, setup.Metadata
	result.Seeds, result.Disk = setup.SeedsAmong(c.Nodes), setup.Disk
	result.Facts, result.WaitReady = setup.Facts, setup.WaitReady
	if setup.ShareSignatures {
		result.ShareSignatures, result.Note = true, benchcluster.SharedSignaturesNote
	}
	if c.JSON {
		return printJSON(t.stdout, result)
	}
	return benchcluster.WriteTable(t.stdout, result)
}
