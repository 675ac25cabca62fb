package api

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

func TestALargeMessageGetsOutBeforeAShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newVirtual(t).cluster(5)
		var got atomic.Int32
		for _, n := range all[1:] {
			n.Handle(t.Context(), "block", func(_ context.Context, m Message) { got.Add(int32(len(m.Payload) >> 22)) })
		}
		if _, err := all[0].Broadcast(t.Context(), Message{Topic: "block", Payload: make([]byte, 4<<20)}); err != nil {
			t.Fatal(err)
		}
		if err := all[0].Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		if time.Sleep(10 * time.Second); got.Load() != 4 {
			t.Errorf("%d of 4 members have it", got.Load())
		}
	})
}
