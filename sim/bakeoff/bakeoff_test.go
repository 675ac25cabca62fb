package bakeoff

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func outcome(t *testing.T, cell Cell, strategy string, seeds int) Outcome {
	t.Helper()
	o, err := Run(cell, strategy, testseed.Shift[uint64](1), seeds)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// everything is a cell with every fault at once.
var everything = Cell{
	Nodes: 40, Links: WAN, Size: 64, Loss: 0.05, Dead: 0.05, Stale: 0.05, Churn: 0.02,
	Senders: 3, Rate: 20, For: time.Second,
}

func TestTheSameSeedGivesTheSameOutcome(t *testing.T) {
	testsize.Slow(t)
	for _, strategy := range Strategies() {
		first, second := outcome(t, everything, strategy, 2), outcome(t, everything, strategy, 2)
		if !reflect.DeepEqual(first, second) {
			t.Errorf("%s: %+v, then %+v", strategy, first, second)
		}
		if other, err := Run(everything, strategy, 3, 2); err != nil || reflect.DeepEqual(first, other) {
			t.Errorf("%s: other seeds, the same outcome (%v)", strategy, err)
		}
	}
}

func TestUnknownStrategyIsRefused(t *testing.T) {
	if _, err := Run(everything, "telepathy", 1, 1); err == nil {
		t.Error("telepathy took part")
	}
}

// Whatever the faults, anti-entropy brings every event to all that live, once;
// and the machine that nodes run keeps order, and counts no node that has not
// got it.
func TestEveryStrategyReachesAllInTheEnd(t *testing.T) {
	testsize.Large(t)
	for _, s := range Quick() {
		rows, err := Play(s, Strategies(), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		for i := range rows {
			r, o := &rows[i], &rows[i].Whole
			if o.AtEnd != 1 || o.Incomplete != 0 {
				t.Errorf("%v, %v, %s: %v of the live nodes served, %v of the events missed one", r.Cell.Links, r.Cell.String(), o.Strategy, o.AtEnd, o.Incomplete)
			}
			if o.Twice+o.Refused > 0 {
				t.Errorf("%v, %v, %s: %d delivered twice, %d refused", r.Cell.Links, r.Cell.String(), o.Strategy, o.Twice, o.Refused)
			}
			if o.Strategy == "delegation" && (o.Disorder > 0 || o.Over > 0) {
				t.Errorf("%v, %v: %d out of order, receipts say %v too many", r.Cell.Links, r.Cell.String(), o.Disorder, o.Over)
			}
		}
		if text := s.Table(rows); strings.Count(text, "\n") != len(rows)+2 {
			t.Errorf("%d rows make\n%s", len(rows), text)
		}
	}
}

// Among two the delay is that of the link and of two turns of the processor.
func TestAmongTwoNodesTimeIsTheLink(t *testing.T) {
	for _, strategy := range Strategies() {
		o := outcome(t, Cell{Nodes: 2, Links: Far, Size: 64}, strategy, 4)
		least, most := 50*time.Millisecond+2*cost, 51*time.Millisecond+2*cost
		if strategy == "eager" { // its ⌈ln 2⌉+1 copies go one after another, and a processor sees both
			most += 2 * cost
		}
		if o.T100 < least || o.T100 > most || o.Live != 2 || o.Hop != 1 {
			t.Errorf("%s: %v, hop %d of %d nodes; want %v to %v", strategy, o.T100, o.Hop, o.Live, least, most)
		}
	}
}

// Without faults the tree, once it has formed, carries one copy to each node;
// the first event is flooded over all links.
func TestPlumtreeFormsATree(t *testing.T) {
	cell := Cell{Nodes: 60, Links: Far, Size: 64}
	if o := outcome(t, cell, "plumtree", 3); o.Copies != 59.0/60 || o.Duplicates != 0 || o.Grafts != 0 {
		t.Errorf("%v copies, %v duplicates, %v grafts", o.Copies, o.Duplicates, o.Grafts)
	}
	cell.Cold = true
	if o := outcome(t, cell, "plumtree", 3); o.Copies < rings || o.Prunes == 0 {
		t.Errorf("the first event: %v copies, %v prunes", o.Copies, o.Prunes)
	}
}

func TestEagerPushesToItsFanout(t *testing.T) {
	o := outcome(t, Cell{Nodes: 60, Links: Far, Size: 64}, "eager", 3)
	if k := float64(fanout(60)); o.Copies < k-0.1 || o.Copies > k+0.1 || k != 6 {
		t.Errorf("%v copies a node, fanout %v", o.Copies, k)
	}
}
