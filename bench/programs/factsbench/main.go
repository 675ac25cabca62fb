// Command factsbench does the same work with hearsay's shared facts and with the key-value
// store that grafana/dskit keeps on memberlist: join a node to many keys, rest, write, and
// delete a key while a node is away.
//
// Each measurement has a process and a network namespace of its own (Linux), whose loopback
// device counts every byte with all headers.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/lab/loopback"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "factsbench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out, progress io.Writer) error {
	flags := flag.NewFlagSet("factsbench", flag.ContinueOnError)
	flags.SetOutput(progress)
	quick := flags.Bool("quick", false, "a tenth of the work, once")
	runs := flags.Int("runs", 3, "measurements of each kind; the median counts")
	work := flags.String("work", "join,idle,write,delete", "what to measure")
	names := flags.String("systems", "dskit,hearsay", "of which systems, in the order of their turns")
	child := flags.String("child", "", "make one measurement in this process: a turn as JSON")
	if err := flags.Parse(args); err != nil {
		return err
	}
	if *child != "" {
		return runChild(ctx, *child, out)
	}
	if *quick {
		*runs = 1
	}
	fmt.Fprintf(out, "| | %s |\n|---%s|\n", strings.Join(strings.Split(*names, ","), " | "), strings.Repeat("|--:", strings.Count(*names, ",")+1))
	for _, j := range jobs(*quick) {
		if !slices.Contains(strings.Split(*work, ","), j.Work) {
			continue
		}
		results := make(map[string][]result)
		for range *runs {
			for name := range strings.SplitSeq(*names, ",") {
				r, err := turn{name, j}.start(ctx, progress)
				if err != nil {
					return err
				}
				results[name] = append(results[name], r)
			}
		}
		row := []string{j.name()}
		for name := range strings.SplitSeq(*names, ",") {
			row = append(row, j.cell(results[name]))
		}
		fmt.Fprintf(out, "| %s |\n", strings.Join(row, " | "))
	}
	return nil
}

// turn is one measurement of one system, made by a process of its own.
type turn struct {
	System string `json:"system"`
	Job    job    `json:"job"`
}

// start makes the measurement in a new process.
func (t turn) start(ctx context.Context, progress io.Writer) (r result, err error) {
	self, err := os.Executable()
	if err != nil {
		return r, err
	}
	text, err := json.Marshal(t)
	if err != nil {
		return r, err
	}
	cmd := exec.CommandContext(ctx, self, "-child", string(text))
	cmd.Stderr = progress
	loopback.Isolate(cmd)
	answer, err := cmd.Output()
	if err != nil {
		return r, fmt.Errorf("%s, %s: %w", t.System, t.Job.name(), err)
	}
	fmt.Fprintf(progress, "%s, %s: %s", t.System, t.Job.name(), answer)
	return r, json.Unmarshal(answer, &r)
}

// runChild is the other end of start.
func runChild(ctx context.Context, text string, out io.Writer) error {
	var t turn
	if err := json.Unmarshal([]byte(text), &t); err != nil {
		return err
	}
	s, ok := systems[t.System]
	if !ok {
		return fmt.Errorf("there is no system %q", t.System)
	}
	if err := loopback.Open(); err != nil {
		return err
	}
	r, err := t.Job.do(ctx, s)
	if err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(r)
}
