// Command programs has the workloads that need Grafana's fork of memberlist, or old versions of
// other modules, and so cannot share a module with the others. ../README.md says how to run them.
//
// Traffic and CPU time include background work, and encryption is off, as it is by default in these programs.
// Alertmanager asks for round-trip times, which memberlist takes from its probes, and hearsay measures with extra packets.
// networkdb forwards entries on its own timer, so the library changes only the size of its datagrams.
// On memberlist its nodes join slowly, so that a run with 100 nodes takes ten minutes.
package main

import (
	"context"
	"encoding/json"
	"os/exec"
	"strconv"

	"github.com/hearsay-gossip/hearsay/bench/programs/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

func main() { harness.Main(facts.Workload(), programs) }

// libraries has the memberlist of each program, which is a folder here.
var libraries = map[string]string{
	"silences": "github.com/hashicorp/memberlist@v0.7.0",
	"rings":    "github.com/grafana/memberlist@v0.3.1-0.20260515134459-1798cf41aca7",
	"idle":     "github.com/hashicorp/memberlist@v0.7.0",
	"tables":   "github.com/hashicorp/memberlist@v0.7.0",
}

// legacyOff is the system hearsay with memberlist's protocol turned off.
const legacyOff = "hearsay-alone"

// programs builds what Alertmanager, dskit and Docker's networkdb do with memberlist twice, once
// with compat/memberlist in its place. Package task measures them.
var programs = harness.Workload{
	Name: "programs", About: "programs written for memberlist, on memberlist and on hearsay",
	Systems: []string{"memberlist", "hearsay"}, More: []string{legacyOff}, Cases: []string{"silences", "rings", "tables", "idle"},
	Nodes: []int{16, 100}, Runs: 3, Isolated: true,
	Build: func(ctx context.Context, j harness.Job) error {
		args := []string{".", "build", "-o", j.Program, "./" + j.Case}
		if j.System == "memberlist" {
			args = append([]string{"--on", libraries[j.Case]}, args...)
		}
		_, err := harness.Output(exec.CommandContext(ctx, "../../tools/onhearsay", args...))
		return err
	},
	Measure: func(ctx context.Context, j harness.Job, f *harness.Figures) error {
		cmd := exec.CommandContext(ctx, j.Program, strconv.Itoa(j.Nodes))
		if j.System == legacyOff {
			cmd.Env = append(cmd.Environ(), "HEARSAY_MEMBERLIST_LEGACY=off")
		}
		out, err := harness.Output(cmd)
		if err != nil {
			return err
		}
		return json.Unmarshal(out, f)
	},
}
