package hearsay

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/node/driver"
)

// After a pause of the process, readers may run before the loop of the node does. They must not see
// what has expired meanwhile.
func TestNoReadReturnsAnExpiredValueWhileTheNodeIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, facts := t.Context(), n.Facts("config")
		brief := facts.On(Terms{TTL: time.Second})
		if _, err := facts.Put(ctx, "lasting", "1"); err != nil {
			t.Fatal(err)
		}
		if _, err := brief.Put(ctx, "brief", "2"); err != nil {
			t.Fatal(err)
		}
		resume := make(chan struct{})
		go n.driver.Read(func(*driver.Loop) { <-resume })
		defer close(resume)

		time.Sleep(time.Second - time.Millisecond)
		before := facts.Snapshot()
		time.Sleep(time.Millisecond)
		if _, found := before.Get("brief"); !found {
			t.Error("a snapshot from before the end of the TTL lacks the value")
		}
		if f, found := facts.Get("brief"); found {
			t.Errorf("Get returns %+v", f)
		}
		if got := show(facts); got != "lasting=1" {
			t.Errorf("All returns %q, want lasting=1", got)
		}
		watching, stop := context.WithCancel(ctx)
		defer stop()
		for c := range facts.Watch(watching, "") {
			if c.Kind == ChangeCurrent {
				break
			}
			if c.Fact.Key == "brief" {
				t.Errorf("Watch returns %+v", c)
			}
		}
	})
}
