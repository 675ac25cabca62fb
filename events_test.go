package hearsay

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestASlowSubscriberGetsAResyncForWhatItLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx := t.Context()
		events := n.Events(ctx)
		const writes = backlogMax + 500
		for i := range writes {
			if err := n.Meta().Set(ctx, "n", fmt.Append(nil, i)); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait() // a command returns before its event is handed out
		seen := 0
		for e := range events {
			switch {
			case seen < backlogMax:
				if e.Kind != MetaSet || string(e.Value) != fmt.Sprint(seen) {
					t.Fatalf("event %d is %s %q", seen, e.Kind, e.Value)
				}
			case seen == backlogMax:
				if want := writes - backlogMax; e.Kind != Resync || e.Count != want {
					t.Fatalf("event %d is %s of %d, want resync of %d", seen, e.Kind, e.Count, want)
				}
				// From here on the reader keeps up.
				if err := n.Meta().Set(ctx, "n", []byte("after")); err != nil {
					t.Fatal(err)
				}
			default:
				if e.Kind != MetaSet || string(e.Value) != "after" {
					t.Fatalf("after the resync came %s %q", e.Kind, e.Value)
				}
				return
			}
			seen++
		}
		t.Error("the sequence of events ended early")
	})
}

func TestEventsComeAfterTheSnapshotTheyLedTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(1)
		events := n.Events(t.Context())
		for i := 2; i <= 6; i++ {
			v.start(i)
		}
		joined := 0
		for e := range events {
			if m, known := n.LookupID(e.Member.ID); !known || m.State != e.Member.State {
				t.Errorf("at %s of %s the snapshot says %v", e.Kind, e.Member.Name, m)
			}
			if joined++; joined == 5 {
				return
			}
		}
	})
}

func TestEventsEndWithTheirContextAndWithTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan int, 2)
		loop := func(ctx context.Context) {
			events := n.Events(ctx)
			go func() {
				count := 0
				for range events {
					count++
				}
				ended <- count
			}()
		}
		loop(ctx)
		time.Sleep(time.Second)
		cancel()
		if got := <-ended; got != 0 {
			t.Errorf("%d events before the context ended", got)
		}
		loop(t.Context())
		if err := n.Meta().Set(t.Context(), "a", nil); err != nil {
			t.Fatal(err)
		}
		closeNode(t, n)
		if got := <-ended; got != 1 {
			t.Errorf("%d events before the node closed, want 1", got)
		}
		for e := range n.Events(t.Context()) {
			t.Errorf("event %s after Close", e.Kind)
		}
	})
}

func TestASubscriptionEndsThoughNobodyRangesOverIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, cancel := context.WithCancel(t.Context())
		n.Events(ctx)
		cancel()
		synctest.Wait()
		if n.driver.Events.Len() > 0 {
			t.Error("subscriptions remain after the context ended")
		}
	})
}
