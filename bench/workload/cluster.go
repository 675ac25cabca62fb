// Package workload says what is done to real nodes, and which figures come of it.
package workload

import (
	"context"
	"flag"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/system"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// Cluster is the measurement of "hearsay bench cluster", for each system that has members.
func Cluster() harness.Workload {
	var setup system.Setup
	o := benchcluster.Options{Poll: 5 * time.Millisecond}
	return harness.Workload{
		Name: "cluster", About: "time to join, idle traffic, CPU and memory, time to notice a crash",
		Systems: []string{"memberlist", "hearsay"}, More: []string{"serf"}, Nodes: []int{8, 32, 100}, Runs: 3,
		Flags: func(flags *flag.FlagSet) {
			flags.BoolVar(&setup.Sealed, "encrypt", true, "encrypt what nodes send")
			flags.DurationVar(&setup.Stagger, "stagger", 0, "time between the starts of two nodes")
			setupFlags(flags, &setup.Setup)
			flags.DurationVar(&o.Patience, "patience", 2*time.Minute, "longest wait for full views, and for the news of a crash")
			flags.DurationVar(&o.Settle, "settle", 10*time.Second, "pause after the join, in which its rumors end")
			flags.DurationVar(&o.Idle, "idle", 15*time.Second, "length of the idle phase")
		},
		Measure: func(ctx context.Context, j harness.Job, f *harness.Figures) error {
			if err := setup.Validate(); err != nil {
				return err
			}
			o.Nodes = j.Nodes
			r, err := benchcluster.Run(ctx, system.Open(j.System, setup).(benchcluster.Cluster), o)
			for _, m := range benchcluster.Metrics() {
				if m.Name == "full_s" && !r.FullOK || m.Name == "crash_s" && !r.CrashOK {
					f.Never(m.Name, m.Unit)
				} else {
					f.Add(m.Name, m.Unit, m.Value(r))
				}
			}
			return err
		},
	}
}
