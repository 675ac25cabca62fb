package detector

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// A node whose contact is down at first finds the contact later, as a real node does, and not only
// by the attempts to heal.
func TestAJoinThatFailedIsTriedAgain(t *testing.T) {
	timing := core.LAN()
	timing.HealPeriod = time.Hour
	c, err := newSimulated(newNetwork(1, 2), newJournal(2), timing)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(1, 0); err != nil {
		t.Fatal(err)
	}
	c.Run(20 * time.Second)
	if err := c.Start(0); err != nil {
		t.Fatal(err)
	}
	c.Run(20 * time.Second)
	if !c.Holds(1, 0) || !c.Holds(0, 1) {
		t.Error("nodes 0 and 1 have not found each other")
	}
}

// Members that are missing after a minute are counted, even if they appear later. The
// recovery time is measured from the return of the last node.
func TestARecoveryMayTakeLongerThanAMinute(t *testing.T) {
	const second = time.Second
	never := time.Duration(-1)
	for _, c := range []struct{ full, after time.Duration }{
		{5 * second, 5 * second}, {100 * second, 100 * second}, {time.Hour, never},
	} {
		w := newWorld(&still{full: func(now time.Duration) bool { return now >= c.full }}, newNetwork(1, 4), newJournal(4), nil)
		w.addRecovery()
		missing, full := *w.figures[0].Value, w.figures[1].Value
		if want := float64(4 * 3); c.full > time.Minute != (missing == want) {
			t.Errorf("full after %v: %v missing", c.full, missing)
		}
		if (full == nil) != (c.after == never) || full != nil && *full != c.after.Seconds() {
			t.Errorf("views full after %v are reported as %v", c.full, full)
		}
	}
}
