package system

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

func TestEverySystemCarriesAndCountsAMessage(t *testing.T) {
	for _, name := range []string{"hearsay", "memberlist", "serf", "gossipsub"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			payload := bytes.Repeat([]byte{7}, 1024) // above Serf's default limit
			var got sync.Map
			c := Open(name, Setup{Setup: benchcluster.Production(), Size: len(payload), Deliver: func(node int, p []byte) {
				got.Store(node, bytes.Equal(p, payload))
			}})
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			defer func() { must(c.Close()) }()
			must(c.Start(ctx, 2))
			must(harness.Until(ctx, time.Millisecond, "views are full", c.Full))
			must(c.Publish(ctx, 1, payload))
			must(harness.Until(ctx, time.Millisecond, "the other node has the message, and it is counted", func() bool {
				whole, _ := got.Load(0)
				return whole == true && c.Copies() > 0 && c.Traffic().StreamBytes > 0
			}))
			if members, ok := c.(benchcluster.Cluster); ok && (members.FalseDeaths() > 0 || members.Noticed()) {
				t.Errorf("%d deaths, and a crash is noticed: %v", members.FalseDeaths(), members.Noticed())
			}
		})
	}
}
