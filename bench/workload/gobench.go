package workload

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// benchmarks are those of hearsay's own packages: package, pattern, and how long to run.
var benchmarks = map[string][3]string{
	"query":          {"./test/api", "Query", "50000x"},
	"facts-read":     {"./test/api", "FactsGet", "1s"},
	"facts-join":     {"./test/api", "FactsJoin", "1s"},
	"facts-burst":    {"./test/api", "FactsBurst", "1s"},
	"facts-import":   {"./internal/agent/httpapi", "Import", "3x"},
	"acl-reads":      {"./internal/agent/httpapi", "ReadsWithRules", "1s"},
	"facts-memory":   {"./internal/core/facts", "Memory", "1x"},
	"facts-spread":   {"./sim", "Write", "1x"},
	"health-spread":  {"./sim", "Health", "1x"},
	"blocks":         {"./sim", "Blocks", "100x"},
	"zones":          {"./sim", "Zones", "30x"},
	"session-claims": {"./seal", "Claims", "1s"},
}

// Alone runs Go benchmarks of the checkout, for what no other system has to compare with.
func Alone() harness.Workload {
	return harness.Workload{
		Name: "alone", About: "the Go benchmarks of hearsay's own packages",
		Systems: []string{"hearsay"}, Cases: slices.Sorted(maps.Keys(benchmarks)), Runs: 3,
		Measure: func(ctx context.Context, j harness.Job, f *harness.Figures) error {
			b := benchmarks[j.Case]
			return goBenchmarks(ctx, f, b[0], "-bench="+b[1], "-benchtime="+b[2])
		},
	}
}

// Datacenters measures three datacenters beside two of Consul.
func Datacenters() harness.Workload {
	return inLab("datacenters", "./test/e2e/datacenters", "", harness.Workload{
		Name: "datacenters", About: "agents: failover and reads across datacenters, beside Consul", Cases: []string{"Gateways", "HAProxy"},
	})
}

// SlowLink measures a transfer of facts beside one by HTTP.
func SlowLink() harness.Workload {
	return inLab("e2e", "./test/e2e", "SlowLink/", harness.Workload{
		Name: "slow-link", About: "agents: facts over a slow link, beside a download by HTTP", Cases: []string{"20MB", "100MB"},
	})
}

// inLab completes a workload whose cases are the Go benchmarks prefix+case of a package of end-to-end
// tests. They use the network namespaces and agents of these tests, and measure the peer themselves.
func inLab(tag, pkg, prefix string, w harness.Workload) harness.Workload {
	w.Systems, w.Runs = []string{"hearsay"}, 3
	w.Measure = func(ctx context.Context, j harness.Job, f *harness.Figures) error {
		return goBenchmarks(ctx, f, pkg, "-tags="+tag, "-bench="+prefix+j.Case, "-benchtime=1x", "-v")
	}
	return w
}

// goBenchmarks notes the figures of a call of go test in the root of the checkout.
func goBenchmarks(ctx context.Context, f *harness.Figures, args ...string) error {
	out, err := harness.Output(exec.CommandContext(ctx, "go", append([]string{"test", "-C", "..", "-run=^$"}, args...)...))
	if parseBenchmarks(string(out), f); err == nil && len(*f) == 0 {
		return fmt.Errorf("no benchmark has run:\n%s", out)
	}
	return err
}

// parseBenchmarks reads lines of a name, a count, and pairs of value and unit.
func parseBenchmarks(text string, f *harness.Figures) {
	for line := range strings.Lines(text) {
		line, ok := strings.CutPrefix(line, "Benchmark")
		for fields, i := strings.Fields(line), 2; ok && i+1 < len(fields); i += 2 {
			if value, err := strconv.ParseFloat(fields[i], 64); err == nil {
				f.Add(fields[0], fields[i+1], value)
			}
		}
	}
}
