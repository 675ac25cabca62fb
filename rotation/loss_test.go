package rotation

import (
	"flag"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

var nodes = flag.Int("nodes", 20, "size of the cluster that replaces its key under loss")

// A cluster that loses one datagram in twenty replaces its key within half a minute. No member is
// suspected, and no message is lost.
func TestAKeyIsReplacedUnderLoss(t *testing.T) {
	testsize.Large(t)
	synctest.Test(t, func(t *testing.T) {
		const messages = 30
		size := *nodes
		c := newCluster(t, size)
		c.lose(0.05)
		last := c.nodes[size-1]
		received := make(chan int, 1)
		inbox := last.Messages(t.Context(), "t")
		go func() {
			n := 0
			for m := range inbox {
				if n += 1 + m.Missed; n == messages {
					break
				}
			}
			received <- n
		}()
		sent := make(chan struct{})
		go func() {
			defer close(sent)
			for range messages {
				if _, err := c.nodes[1].Broadcast(t.Context(), hearsay.Message{Topic: "t"}); err != nil {
					t.Error(err)
				}
				time.Sleep(100 * time.Millisecond)
			}
		}()
		suspicions := c.suspicions()
		old, begun := c.nodes[0].Ring().Primary(), time.Now()
		step, err := c.nodes[0].Install(t.Context(), seal.KeyID{}, nil)
		if err != nil || len(step.Missing) > 0 {
			t.Fatalf("install: %d missing, %v", len(step.Missing), err)
		}
		installed := time.Since(begun)
		if step, err = c.nodes[0].Use(t.Context(), step.Key, nil); err != nil || len(step.Missing) > 0 {
			t.Fatalf("use: %d missing, %v", len(step.Missing), err)
		}
		used := time.Since(begun)
		if step, err = c.nodes[0].Remove(t.Context(), old, nil); err != nil || len(step.Missing) > 0 {
			t.Fatalf("remove: %d missing, %v", len(step.Missing), err)
		}
		took := time.Since(begun)
		t.Logf("installed after %v, used after %v, removed after %v", installed, used, took)
		if took > 30*time.Second {
			t.Errorf("the rotation took %v", took)
		}
		<-sent
		if n := <-received; n != messages {
			t.Errorf("%d messages of %d", n, messages)
		}
		if now := c.suspicions(); now != suspicions {
			t.Errorf("%d suspicions during the rotation", now-suspicions)
		}
	})
}
