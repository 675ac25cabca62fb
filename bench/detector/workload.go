// Package detector measures failure detectors: the library memberlist and the core of hearsay, both
// in virtual time, on one model of a network, under one schedule of faults.
//
// memberlist runs in a bubble of testing/synctest, over a transport in memory; hearsay's core runs
// in the simulator. A trial is a script that is played to both: the same nodes fail at the same
// times, and the k-th packet from one node to another has the same luck.
//
// In the output, FP counts the leave events about nodes that the fault does not affect, and FP− counts only those that
// such nodes report. A random seed reproduces a run of hearsay exactly, but only the faults of a run of memberlist.
package detector

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

const (
	// garbage is how much the heap may grow between collections, in percent. A trial lasts for
	// seconds, and rare collections make memberlist two to four times as fast.
	garbage = 800
	// heapMax is the limit of that: a thousand nodes of memberlist would take ten times as much.
	heapMax = 3 << 30
)

// Workload returns the workload whose cases are the rows. Each has its own sizes and numbers of trials.
func Workload() harness.Workload {
	var seed uint64
	var quick bool
	var variants []string
	return harness.Workload{
		Name: "detector", About: "failure detection under faults, in virtual time", Systems: systems(), Cases: rowNames(), Virtual: true,
		Flags: func(flags *flag.FlagSet) {
			flags.Uint64Var(&seed, "seed", 1, "random seed of the fault schedules")
			flags.BoolVar(&quick, "quick", false, "fewer trials and smaller clusters")
			flags.Func("variants", "only these `strengths` of the faults that have several, such as 20s,30% (default: all)", func(text string) error {
				variants = strings.Split(text, ",")
				return checkVariants(variants)
			})
		},
		Jobs: func(p harness.Plan) (all []harness.Job) {
			for _, name := range p.Cases {
				r, _ := rowOf(name)
				all = append(all, r.jobs(p, quick)...)
			}
			return onlyVariants(all, variants)
		},
		Measure: func(_ context.Context, h harness.Job, f *harness.Figures) (err error) {
			debug.SetGCPercent(garbage)
			debug.SetMemoryLimit(heapMax)
			j := job{Nodes: h.Nodes, Trial: h.Run, Seed: seed, System: h.System}
			j.Row, j.Label, _ = strings.Cut(h.Case, " ")
			if j.System == sysMemberlist {
				inBubble(func(*testing.T) { *f, err = measure(j) })
			} else {
				*f, err = measure(j)
			}
			return err
		},
	}
}

// jobs lists the trials of a row. The plan's sizes and runs, if it has any, replace those of the row.
func (r row) jobs(p harness.Plan, quick bool) (all []harness.Job) {
	sizes := r.full
	if quick {
		sizes = r.quick
	}
	if usual := sizes[0]; len(p.Nodes) > 0 {
		sizes = nil
		for _, n := range p.Nodes {
			sizes = append(sizes, size{n, usual.theirs, usual.trials})
		}
	}
	for _, label := range r.labels() {
		for _, s := range sizes {
			for _, system := range p.Systems {
				for run := range cmp.Or(p.Runs, s.of(system)) {
					all = append(all, harness.Job{Case: strings.TrimSpace(r.name + " " + label), Nodes: s.nodes, Run: run, System: system})
				}
			}
		}
	}
	return all
}

// spelled returns a label as the command line spells it.
func spelled(label string) string { return strings.ReplaceAll(label, " ", "") }

// checkVariants returns an error for a name that no row has.
func checkVariants(names []string) error {
	var known []string
	for _, r := range rows() {
		for _, label := range r.labels() {
			if name := spelled(label); name != "" && !slices.Contains(known, name) {
				known = append(known, name)
			}
		}
	}
	if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(known, name) }) {
		return fmt.Errorf("want some of %s", strings.Join(known, ","))
	}
	return nil
}

// onlyVariants removes the jobs of the variants that are not named, unless none is.
func onlyVariants(jobs []harness.Job, names []string) []harness.Job {
	return slices.DeleteFunc(jobs, func(j harness.Job) bool {
		_, label, _ := strings.Cut(j.Case, " ")
		return len(names) > 0 && label != "" && !slices.Contains(names, spelled(label))
	})
}

// inBubble calls f in the virtual time of testing/synctest, once in a process. If f fails, or leaves
// goroutines behind, the process ends with an error. A bubble needs a test, and outside of "go test"
// only [testing.Main] makes one.
func inBubble(f func(t *testing.T)) {
	testing.Init()
	if err := flag.CommandLine.Parse(nil); err != nil { // of no arguments: cannot fail
		panic(err)
	}
	os.Stdout = os.Stderr // where the package reports a failure
	done := make(chan struct{})
	go testing.Main(func(string, string) (bool, error) { return true, nil }, []testing.InternalTest{{
		Name: "detector",
		F: func(t *testing.T) {
			synctest.Test(t, f)
			close(done)
			select {} // testing.Main would end the process
		},
	}}, nil, nil)
	<-done
}
