// Command programs runs what Alertmanager, dskit and Docker's networkdb do with memberlist,
// on memberlist and on compat/memberlist, in turns: one node makes a change, and all others
// must see it. Each measurement has a process and a network namespace of its own (Linux).
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/bench/programs/task"
	"github.com/hearsay-gossip/hearsay/internal/lab/loopback"
)

// program is a folder here, with the memberlist that the program is built with.
type program struct{ name, what, memberlist string }

var programs = []program{
	{"silences", "a silence of Alertmanager", "github.com/hashicorp/memberlist@v0.7.0"},
	{"rings", "an update of dskit's ring", "github.com/grafana/memberlist@v0.3.1-0.20260515134459-1798cf41aca7"},
	{"tables", "an entry of networkdb", "github.com/hashicorp/memberlist@v0.7.0"},
}

var (
	runs  = flag.Int("runs", 3, "measurements of each kind; the medians count")
	sizes = flag.String("nodes", "16,100", "numbers of nodes")
	names = flag.String("programs", "silences,rings,tables", "which programs")
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout)
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// run makes all measurements and prints a table.
func run(ctx context.Context, out io.Writer) error {
	dir, err := os.MkdirTemp("", "programs-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the measurements are what counts
	fmt.Fprintln(out, "| | memberlist | hearsay | ratio |\n|---|--:|--:|--:|")
	for _, p := range programs {
		if !slices.Contains(strings.Split(*names, ","), p.name) {
			continue
		}
		var binaries []string
		for i, library := range []string{p.memberlist, ""} {
			file := filepath.Join(dir, p.name+strconv.Itoa(i))
			if err := p.build(ctx, library, file); err != nil {
				return err
			}
			binaries = append(binaries, file)
		}
		for size := range strings.SplitSeq(*sizes, ",") {
			results := make([][]task.Result, len(binaries))
			for range *runs {
				for i, binary := range binaries {
					r, err := measure(ctx, binary, size)
					if err != nil {
						return fmt.Errorf("%s, %s nodes: %w", filepath.Base(binary), size, err)
					}
					log.Printf("%s, %s nodes: %+v", filepath.Base(binary), size, r)
					results[i] = append(results[i], r)
				}
			}
			report(out, p.what+", "+size+" nodes", results[0], results[1])
		}
	}
	return nil
}

// build builds a program with a library in the place of memberlist; none is hearsay.
func (p program) build(ctx context.Context, library, file string) error {
	args := []string{".", "build", "-o", file, "./" + p.name}
	if library != "" {
		args = append([]string{"--on", library}, args...)
	}
	if out, err := exec.CommandContext(ctx, "../../tools/onhearsay", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", p.name, err, out)
	}
	return nil
}

// measure makes one measurement in a new process.
func measure(ctx context.Context, binary, nodes string) (r task.Result, err error) {
	var complaints bytes.Buffer
	cmd := exec.CommandContext(ctx, binary, nodes)
	cmd.Stderr = &complaints
	loopback.Isolate(cmd)
	answer, err := cmd.Output()
	if err != nil {
		return r, fmt.Errorf("%w: %s", err, complaints.Bytes()[max(0, complaints.Len()-1000):])
	}
	return r, json.Unmarshal(answer, &r)
}

// report prints the medians of the runs of two libraries.
func report(out io.Writer, what string, one, other []task.Result) {
	for _, row := range []struct {
		name   string
		format string
		value  func(task.Result) float64
	}{
		{what + ": everywhere after, median (ms)", "%.0f", func(r task.Result) float64 { return 1000 * r.Seconds[len(r.Seconds)/2] }},
		{"the slowest of " + strconv.Itoa(task.Changes) + " (ms)", "%.0f", func(r task.Result) float64 { return 1000 * r.Seconds[len(r.Seconds)-1] }},
		{"traffic of all nodes (kB/s)", "%.1f", func(r task.Result) float64 { return r.Bytes / 1000 }},
		{"processor time of all nodes (ms/s)", "%.0f", func(r task.Result) float64 { return 1000 * r.Processor }},
	} {
		a, b := median(one, row.value), median(other, row.value)
		fmt.Fprintf(out, "| %s | "+row.format+" | "+row.format+" | %.2g |\n", row.name, a, b, b/a)
	}
}

func median(results []task.Result, value func(task.Result) float64) float64 {
	var all []float64
	for _, r := range results {
		all = append(all, value(r))
	}
	slices.Sort(all)
	return all[len(all)/2]
}
