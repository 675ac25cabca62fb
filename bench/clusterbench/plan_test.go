package main

import (
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/internal/command"
	"github.com/hearsay-gossip/hearsay/bench/internal/command/commandtest"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

func TestLibrariesTakeTurns(t *testing.T) {
	got := turns(plan{libraries: []string{"a", "b"}, nodes: []int{8, 32}, runs: 2})
	want := []turn{
		{"a", 8},
		{"b", 8},
		{"a", 8},
		{"b", 8},
		{"a", 32},
		{"b", 32},
		{"a", 32},
		{"b", 32},
	}
	if !slices.Equal(got, want) {
		t.Errorf("turns %v, want %v", got, want)
	}
}

func TestAChildIsAskedForTheSamePlan(t *testing.T) {
	p, err := parse([]string{
		"-library=memberlist", "-nodes=8,32", "-runs=2", "-sealed=false", "-metadata=64", "-stagger=5ms",
		"-patience=3m", "-poll=7ms", "-settle=2s", "-idle=4s",
	}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	child, err := parse(turn{"memberlist", 32}.arguments(p), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if !child.child || child.json || child.setup != (benchcluster.Setup{Metadata: 64, Stagger: 5 * time.Millisecond}) {
		t.Errorf("child %t, json %t, setup %+v; want only a child", child.child, child.json, child.setup)
	}
	if !slices.Equal(child.libraries, []string{"memberlist"}) || !slices.Equal(child.nodes, []int{32}) {
		t.Errorf("child measures %v with %v nodes, want memberlist with 32", child.libraries, child.nodes)
	}
	want := benchcluster.Options{
		Patience: 3 * time.Minute, Poll: 7 * time.Millisecond, Settle: 2 * time.Second, Idle: 4 * time.Second,
	}
	if child.options != want {
		t.Errorf("child options %+v, want %+v", child.options, want)
	}
}

func TestParseNamesEveryMistake(t *testing.T) {
	_, err := parse([]string{
		"-library=memberlist,nobody", "-nodes=8,x,1", "-runs=0", "-idle=0s", "-metadata=-1", "-child", "rest",
	}, io.Discard)
	if err == nil {
		t.Fatal("no error")
	}
	for _, word := range []string{`"nobody"`, `"x"`, "1 nodes", "0 runs", "idle of 0s", "-1 bytes", "-child", `"rest"`} {
		if !strings.Contains(err.Error(), word) {
			t.Errorf("error %q does not name %s", err, word)
		}
	}
}

func TestExitCodesTellUsageFromFailure(t *testing.T) {
	commandtest.ExitCode(t, run, command.Done, "-h")
	commandtest.ExitCode(t, run, command.Usage, "-nope")
	commandtest.ExitCode(t, run, command.Usage, "-library=nobody")
	commandtest.ExitCode(t, run, command.Failed, "-child", "-library=memberlist", "-nodes=2")
}

func TestHelpIsNoMistake(t *testing.T) {
	commandtest.Help(t, parse, "-library", "-nodes", "-runs", "-json", "-sealed")
}

func TestReportHasResultsAndMedians(t *testing.T) {
	results := []benchcluster.Result{{Library: "a", Nodes: 8, FullSeconds: 1}, {Library: "a", Nodes: 8, FullSeconds: 2}}
	var out strings.Builder
	if err := write(&out, plan{json: true}, results); err != nil {
		t.Fatal(err)
	}
	var got report
	if err := json.Unmarshal([]byte(out.String()), &got); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(got.Results, results) {
		t.Errorf("results %+v, want %+v", got.Results, results)
	}
	if len(got.Medians) != 1 || got.Medians[0].Metrics["full_s"].Median != 1.5 {
		t.Errorf("medians %+v, want one with full_s 1.5", got.Medians)
	}
	if got.CPUs < 1 || got.Go == "" {
		t.Errorf("report of %d processors with Go %q, want both known", got.CPUs, got.Go)
	}
}
