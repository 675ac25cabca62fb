package stores

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/swarm"
)

// A few random seeds; make stores plays many.
func TestStoresKeepTheirPromises(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	const plans = 40
	sum := Search(Draw, testseed.Shift[swarm.Seed](1), plans)
	if sum.Found != nil {
		t.Error(sum.Found)
	}
	for _, rule := range []check.Invariant{check.S1, check.S2, check.S4, check.S5, check.S6, check.S12, check.S14, check.S17} {
		if sum.Checks[rule] < plans {
			t.Errorf("%v was checked %d times", rule, sum.Checks[rule])
		}
	}
}

// Each plan has failed once, for the reason that it names.
func TestRegressions(t *testing.T) {
	files, err := filepath.Glob("testdata/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal("no regressions", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		plan, err := Parse(text)
		if err != nil || plan.Cause == "" {
			t.Fatalf("%s: cause %q, error %v", file, plan.Cause, err)
		}
		if v := Run(plan, nil).Found; v != nil {
			t.Errorf("%s: %v", file, v)
		}
	}
}

func TestAPlanIsPlayedAsItWasWritten(t *testing.T) {
	plan := Draw(7)
	read, err := Parse(plan.Encode())
	if err != nil {
		t.Fatal(err)
	}
	var told [2][]string
	for i, p := range []*Plan{plan, read} {
		Run(p, func(line string) { told[i] = append(told[i], line) })
	}
	if len(told[0]) < 1000 || !slices.Equal(told[0], told[1]) {
		t.Errorf("a plan and its copy gave different or too short logs, of %d and %d lines", len(told[0]), len(told[1]))
	}
}

func TestPlansThatCannotBePlayed(t *testing.T) {
	for _, text := range []string{
		"", `{"nodes": 0}`, `{"nodes": 2, "acts": [{"do": "put", "node": 3}]}`,
		`{"nodes": 2, "acts": [{"do": "sing", "node": 1}]}`, `{"nodes": 2, "sea": 1}`,
	} {
		if _, err := Parse([]byte(text)); !errors.Is(err, ErrPlan) {
			t.Errorf("%s: error %v", text, err)
		}
	}
}

func TestShrinkingLeavesWhatMatters(t *testing.T) {
	plan := Draw(3)
	deletes := func(p *Plan) *check.Violation { // fails on two deletes and a bad network
		count := 0
		for i := range p.Acts {
			if p.Acts[i].Do == Delete {
				count++
			}
		}
		if count < 2 || p.Loss == 0 {
			return nil
		}
		return &check.Violation{Invariant: check.S3}
	}
	if plan = shrink(plan, deletes(plan), deletes); len(plan.Acts) != 2 || plan.Loss == 0 || plan.Late != 0 {
		t.Errorf("shrunk to\n%s", plan.Encode())
	}
}

// The others have forgotten some nodes, and cleaned up since. The checker finds each write that is lost.
func TestUnsentWritesArriveAfterALongAbsence(t *testing.T) {
	at := func(seconds int) swarm.Duration { return swarm.Duration(time.Duration(seconds) * time.Second) }
	for i, away := range [][]int{{4}, {4, 5}, {4}, {4, 5}} {
		plan := &Plan{Seed: testseed.Shift[swarm.Seed](1), Nodes: 3 + len(away), Payload: 1400, Offline: at(60), Horizon: at(400), Acts: []Act{
			{At: at(20), Do: Put, Node: 4, Key: "known"},
			{At: at(25), Do: Put, Node: 1, Key: "short-lived"},
			{At: at(30), Do: Cut, Side: away, For: at(360)},
			{At: at(40), Do: Put, Node: 4, Key: "unsent"},
			{At: at(50), Do: Delete, Node: 1, Key: "short-lived"}, // leaves a tombstone to collect
		}}
		if i > 1 { // the same holds for a member with no earlier writes
			plan.Acts = slices.Delete(plan.Acts, 0, 1)
		}
		if r := Run(plan, nil); r.Found != nil || r.Checks[check.S4] == 0 {
			t.Errorf("%d away: violated %v after %d checks", away, r.Found, r.Checks[check.S4])
		}
	}
}
