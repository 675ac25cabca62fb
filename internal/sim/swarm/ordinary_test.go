package swarm

import (
	"bytes"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
)

func TestWhichSchedulesAreOrdinary(t *testing.T) {
	cut := Fault{Op: Cut, From: []int{1}, To: []int{2, 3}, For: second}
	back := Fault{Op: Cut, From: cut.To, To: cut.From, For: second}
	for name, c := range map[string]struct {
		Schedule
		want bool
	}{
		"a crash":            {Schedule{Faults: []Fault{{Op: Crash}}, Leftovers: []Leftover{{As: "crashed"}}}, true},
		"a partition":        {Schedule{Faults: []Fault{cut, back}}, true},
		"a setting":          {Schedule{Buggify: []string{forgetSoon}}, true},
		"a poor network":     {Schedule{Network: Network{Loss: 0.05, Latency: Duration(150 * time.Millisecond)}}, true},
		"more loss":          {Schedule{Network: Network{Loss: 0.06}}, false},
		"a longer route":     {Schedule{Network: Network{Latency: Duration(150 * time.Millisecond), Jitter: 1}}, false},
		"a one-way cut":      {Schedule{Faults: []Fault{cut}}, false},
		"a narrow link":      {Schedule{Faults: []Fault{{Op: Narrow}}}, false},
		"a deaf host":        {Schedule{Leftovers: []Leftover{{As: "deaf"}}}, false},
		"an extreme setting": {Schedule{Buggify: []string{windowLong}}, false},
	} {
		if got := c.isOrdinary(); got != c.want {
			t.Errorf("%s is ordinary: %t", name, got)
		}
	}
}

// A failure of the release gate must be repeatable by the seed that it reports.
func TestAnOrdinaryScheduleIsThatOfItsSeed(t *testing.T) {
	for i := range Seed(30) {
		s := Draw(testseed.Shift[Seed](1)+i, Limits{Nodes: 10, Ordinary: true})
		if !s.isOrdinary() || !bytes.Equal(s.Encode(), Draw(s.Seed, Limits{Nodes: 10}).Encode()) {
			t.Errorf("seed %v: ordinary: %t, or another schedule", s.Seed, s.isOrdinary())
		}
	}
}
