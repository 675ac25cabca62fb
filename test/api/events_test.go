package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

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
