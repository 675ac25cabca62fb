package sim

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// publishAll lets n0 publish messages that are filled with a letter.
func publishAll(c *Cluster, count, size int, letter byte) {
	for range count {
		c.Step(0, &core.Publish{Topic: "t", Payload: bytes.Repeat([]byte{letter}, size), Ordered: true})
	}
}

// requireAccounted checks that each member has got or reported the messages of two runs of n0, and gets the next one.
func requireAccounted(t *testing.T, c *Cluster, first, second int) {
	t.Helper()
	c.Run(30 * time.Second)
	for i := 1; i < c.Len(); i++ {
		s := c.Machine(i).Broadcasts()
		if got, missed := int(s.Delivered)-first, int(s.Missed); got+missed < second || max(got, missed) > second {
			t.Errorf("of %d messages n%d has got %d, and reported %d", second, i, got, missed)
		}
	}
	want := c.Stats().Delivered + uint64(c.Len()-1)
	publishAll(c, 1, 1, 'c')
	until(t, c, time.Second, "the next message arrives", func() bool { return c.Stats().Delivered == want })
}

func TestMessagesWithReusedNumbersAreReported(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for name, rollBack := range map[string]func(c *Cluster, resume func()){
		"soon":          func(_ *Cluster, resume func()) { resume() },
		"expired":       func(c *Cluster, resume func()) { c.Run(70 * time.Second); resume() },
		"declared dead": func(c *Cluster, resume func()) { c.Kill(0); c.Run(70 * time.Second); resume() },
		"cut off": func(c *Cluster, resume func()) {
			resume()
			c.CutBoth([]int{0}, span(1, 4))
			c.After(3*time.Second, c.Heal)
		},
		"the same epoch": func(c *Cluster, _ func()) { c.Kill(0); c.Rollback(0, 1); c.Start(0, 1) },
	} {
		for _, size := range []int{10, 40_000} {
			for _, count := range []int{1, 3, 5} {
				t.Run(fmt.Sprint(name, "/", size, "/", count), func(t *testing.T) {
					c, resume := snapshotted(t, func(*Cluster) {})
					publishAll(c, 3, size, 'a')
					c.Run(2 * time.Second)
					rollBack(c, resume)
					publishAll(c, count, size, 'b')
					requireAccounted(t, c, 3, count)
				})
			}
		}
	}
}

func TestAMessageThatASnapshotHasCaughtOnItsWayArrivesOnce(t *testing.T) {
	t.Parallel()
	c, resume := snapshotted(t, func(c *Cluster) { publishAll(c, 1, 10, 'a') })
	c.Run(70 * time.Second)
	resume()
	c.Run(30 * time.Second)
	if got := c.Stats().Delivered; got != 3 {
		t.Errorf("three members have %d deliveries", got)
	}
}

func TestASendWithAReusedNumberFails(t *testing.T) {
	t.Parallel()
	for _, undone := range []int{1, 5} {
		c, resume := snapshotted(t, func(*Cluster) {})
		send := func(count int, text string) {
			for range count {
				c.Step(0, &core.Send{To: c.ID(1), Topic: "t", Payload: []byte(text)})
				c.Run(time.Second)
			}
		}
		send(undone, "old")
		resume()
		send(3, "new")
		failed, got := c.Machine(0).Broadcasts().DirectFailed, int(c.Machine(1).Broadcasts().DirectReceived)-undone
		if failed != 1 || got != 2 {
			t.Errorf("after %d undone ones, %d of 3 messages fail, and %d arrive", undone, failed, got)
		}
	}
}
