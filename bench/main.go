package main

import (
	"github.com/hearsay-gossip/hearsay/bench/agents"
	"github.com/hearsay-gossip/hearsay/bench/blocks"
	"github.com/hearsay-gossip/hearsay/bench/detector"
	"github.com/hearsay-gossip/hearsay/bench/overload"
	"github.com/hearsay-gossip/hearsay/bench/processes"
	"github.com/hearsay-gossip/hearsay/bench/shards"
	"github.com/hearsay-gossip/hearsay/bench/workload"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

func main() {
	harness.Main(
		workload.Cluster(), processes.Workload(), detector.Workload(), workload.Latency(), workload.Rate(), workload.Loss(), blocks.Workload(), overload.Workload(),
		agents.Services(), agents.Catalog(), agents.Discovery(), agents.Disk(), agents.Writes(), agents.Changes(), agents.Watchers(), agents.Storm(),
		workload.Datacenters(), workload.SlowLink(), workload.Alone(), agents.Soak(), agents.Everyday(), agents.Locks(), agents.Checks(), shards.Workload(),
	)
}
