package reports

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestReportsAreBounded(t *testing.T) {
	c := New()
	added := 0
	for i := range 2 * membersMax {
		if c.Add(member.NodeID{byte(i), byte(i >> 8)}, view.Failing, "") {
			added++
		}
	}
	c.Schedule(0)
	if taken := len(c.Take(c.Next())); added != membersMax || taken != membersMax {
		t.Errorf("%d of %d were added, %d taken", added, 2*membersMax, taken)
	}
}

func TestReportsAreTakenOncePerInterval(t *testing.T) {
	c, peer, now := New(), member.NodeID{1}, member.Time(interval)
	report := func() {
		for range 10 {
			c.Add(peer, view.Slow, "put")
		}
		<-c.Some()
		c.Schedule(now)
	}
	if c.Next() != member.Never || c.Take(now) != nil {
		t.Error("a report is due before any was added")
	}
	report()
	taken := c.Take(now)
	if outcome, context := taken[peer].Outcome(); outcome != view.Slow || context != "put" {
		t.Errorf("the first reports are %v, %q", outcome, context)
	}
	report()
	if c.Take(now) != nil || c.Next() != now.Add(interval) {
		t.Errorf("taken again at %v, want %v", c.Next(), now.Add(interval))
	}
	if taken = c.Take(c.Next()); len(taken) != 1 || c.Next() != member.Never {
		t.Errorf("%d members, next at %v", len(taken), c.Next())
	}
}
