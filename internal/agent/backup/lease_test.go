package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// backup returns a backup of the facts as they are now.
func (c cluster) backup() string {
	c.Advance(time.Second)
	var text strings.Builder
	if err := Write(&text, c.facts(0).Snapshot(), nil, c.now()); err != nil {
		c.t.Fatal(err)
	}
	return text.String()
}

func (c cluster) lease(key string) {
	c.must(c.facts(1).On(hearsay.Terms{Lease: true}).Put(c.t.Context(), key, "live"))
	c.Advance(time.Second)
}

func (c cluster) wantLease(when, key string) {
	c.t.Helper()
	c.Advance(time.Second)
	if f, _ := c.facts(1).Get(key); f.Value != "live" || !f.Leased {
		c.t.Errorf("%s, %s is %+v", when, key, f)
	}
}

func TestARestoreAndItsUndoLeaveALeaseAlone(t *testing.T) {
	c := newCluster(t, 1)
	c.must(c.facts(0).Put(t.Context(), "primary", "old"))
	saved := c.backup()
	c.lease("primary")
	undo := c.backup()
	for _, text := range []string{saved, undo} {
		if r := c.restore(text, false); r.Leased != 1 || r.Created+r.Changed+r.Deleted != 0 {
			t.Errorf("the report is %+v", r)
		}
		c.wantLease("after a restore", "primary")
	}
}

func TestARestoreLeavesAloneALeaseThatBeginsMeanwhile(t *testing.T) {
	c := newCluster(t, 1)
	c.must(c.facts(0).Put(t.Context(), "saved", "old"))
	b, err := Read(strings.NewReader(c.backup()))
	if err != nil {
		t.Fatal(err)
	}
	c.must(c.facts(0).Put(t.Context(), "later", "new"))
	plan := NewPlan(c.facts(0).Snapshot(), b.Entries, c.now(), func(string) bool { return false }, func() {})
	c.lease("saved")
	c.lease("later")
	if err := plan.Apply(t.Context(), c.facts(0), c.now); err != nil {
		t.Fatal(err)
	}
	c.wantLease("after its write was planned", "saved")
	c.wantLease("after its deletion was planned", "later")
}

func TestARestoreInRunsSkipsOnlyTheKeysThatAreLeasedByThen(t *testing.T) {
	const keys = 300 // several runs, and several turns of the node in each
	c := newCluster(t, 1)
	key := func(i int) string { return fmt.Sprintf("key-%03d", i) }
	for i := range keys {
		c.must(c.facts(0).Put(t.Context(), key(i), strings.Repeat("v", 50)))
	}
	c.must(c.facts(0).Counter(key(100)).Add(t.Context(), 5)) // it ends a run
	b, err := Read(strings.NewReader(c.backup()))
	if err != nil {
		t.Fatal(err)
	}
	c = newCluster(t, 2)
	leased, applies, steps := []int{0, 1, 63, 64, 100, keys - 1}, false, 0
	plan := NewPlan(c.facts(0).Snapshot(), b.Entries, c.now(), func(string) bool { return false }, func() {
		if !applies {
			return
		}
		steps++
		if steps == 1 { // the first run has been written
			c.lease(key(keys - 2))
		}
	})
	for _, i := range leased {
		c.lease(key(i))
	}
	applies = true
	if err := plan.Apply(t.Context(), c.facts(0), c.now); err != nil || steps != keys+1 {
		t.Fatalf("%d entries: %v", steps, err)
	}
	c.Advance(time.Second)
	for i := range keys {
		f, found := c.facts(1).Get(key(i))
		if want := slices.Contains(leased, i) || i == keys-2; !found || f.Leased != want || (f.Value == "live") != want {
			t.Errorf("%s is %+v", key(i), f)
		}
	}
	if got := c.facts(1).Counter(key(100)).Value(); got != 5 {
		t.Errorf("the counter is %d", got)
	}
}
