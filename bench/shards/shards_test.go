package shards

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

func TestEachCaseHasOnlyItsSystemsAndSizes(t *testing.T) {
	w := Workload()
	var got []string
	for _, j := range jobs(harness.Plan{Systems: w.Systems, Cases: w.Cases, Nodes: w.Nodes, Runs: 1}) {
		got = append(got, fmt.Sprint(j.Case, " ", j.Nodes, " ", j.System))
	}
	want := []string{
		"calls 3 hearsay", "calls 3 nats", "calls 3 valkey", "calls 6 hearsay", "calls 6 nats",
		"batches 3 hearsay", "batches 3 nats", "batches 3 valkey", "batches 3 agents",
		"full 3 hearsay", "full 3 valkey", "near 3 hearsay", "near 3 groupcache",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
