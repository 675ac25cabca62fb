package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/publishers"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// smallBuffers returns a cluster with an eighth of the usual limits, which take less to fill.
func smallBuffers(t *testing.T, nodes int, seed uint64) *Cluster {
	limits := broadcast.Limits{MessageSize: 512 << 10, WindowBytes: 2 << 20, InFlightBytes: 1 << 20}
	c := newCluster(t, Options{Nodes: nodes, Seed: seed, EventLimits: limits})
	c.StartAll(0)
	c.Run(15 * time.Second)
	return c
}

// callInTurn makes one call after the other, until a number of them is accepted.
func callInTurn(c *Cluster, node, calls int, payload []byte) {
	if calls == 0 {
		return
	}
	c.offerCall(node, &publishers.Call{Size: len(payload), Publish: func() {
		in, pause := &core.Publish{Topic: "t", Payload: payload, Insist: true}, 20*time.Millisecond
		c.Step(node, in)
		if in.Err == nil {
			calls, pause = calls-1, 0
		}
		c.After(pause, func() { callInTurn(c, node, calls, payload) })
	}})
}

func TestSendersWaitWhenMoreIsUnderWayThanMembersKeep(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, tt := range []struct{ nodes, origins, size, calls, bandwidth int }{
		{6, 3, 20_000, 150, 1e6}, {8, 8, 500_000, 6, 5e6}, {10, 10, 250_000, 8, 20e6},
	} {
		c := smallBuffers(t, tt.nodes, 1)
		c.ShareLink(span(0, tt.nodes), Link{Bandwidth: tt.bandwidth, Queue: 400 * time.Millisecond})
		for i := range tt.origins {
			callInTurn(c, i, tt.calls, make([]byte, tt.size))
		}
		want := uint64(tt.origins * tt.calls * (tt.nodes - 1))
		_, all := c.RunUntil(4*time.Minute, time.Second, func() bool { return c.Stats().Delivered+c.Stats().Missed == want })
		if !all || c.Stats().Missed > want/100 { // now and then a member misses a message, and reports that
			t.Errorf("%+v: %d of %d deliveries, %d missed", tt, c.Stats().Delivered, want, c.Stats().Missed)
		}
	}
}

// All chunks of a message are lost during an overload. The budget does not pay for new copies, although the link is idle by then.
func TestTheLastMemberGetsItsLastChunksAfterAnOverload(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	took := testseed.Median(9, func(seed uint64) time.Duration {
		loss, arrived := new(frameLoss), false
		c := newCluster(t, Options{Nodes: 2, Seed: seed, Meddle: loss, Observe: func(_ int, _ time.Duration, e *core.Event) {
			arrived = arrived || (e.Kind == effect.MessageReceived && e.Key == "lost")
		}})
		c.StartAll(0)
		c.Run(15 * time.Second)
		call(c, 0, 500_000, 0) // opens the window of the stream
		c.Run(time.Second)

		*loss = true
		c.Step(0, &core.Publish{Topic: "lost", Payload: make([]byte, 500_000), Insist: true})
		c.Run(0)
		c.ShareLink(span(0, 2), Link{Bandwidth: 16_000, Queue: 500 * time.Millisecond})
		stop := every(c, 10*time.Millisecond, func(int) { call(c, 0, 800, offerDeadline) })
		c.Run(8 * time.Second)
		stop()
		c.ShareLink(span(0, 2), Link{})
		*loss = false
		return until(t, c, 3*time.Minute, "the message arrives", func() bool { return arrived })
	})
	if took == 0 || took > 25*time.Second {
		t.Errorf("the message arrives %v after the overload", took)
	}
}

// Six senders hardly ever fill the buffers of a member, and eight senders fill the buffers of all members.
func TestMembersWithoutRoomDoNotWaitForEachOther(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, tt := range []struct {
		nodes, calls, runs int
		most               time.Duration
	}{{6, 6, 1, 10 * time.Second}, {8, 4, 5, 38 * time.Second}} {
		took := testseed.Median(tt.runs, func(seed uint64) time.Duration {
			c := smallBuffers(t, tt.nodes, seed)
			c.ShareLink(span(0, tt.nodes), Link{Bandwidth: 20e6, Queue: 400 * time.Millisecond})
			for i := range tt.nodes {
				callInTurn(c, i, tt.calls, make([]byte, 500_000))
			}
			want := uint64(tt.nodes * tt.calls * (tt.nodes - 1))
			took := until(t, c, 4*time.Minute, "all arrive", func() bool { return c.Stats().Delivered+c.Stats().Missed == want })
			if missed := c.Stats().Missed; missed > want/50 { // now and then a member misses a message, and reports that
				t.Errorf("%d nodes: %d of %d deliveries were missed", tt.nodes, missed, want)
			}
			return took
		})
		if took > tt.most {
			t.Errorf("%d nodes: all messages have arrived after %v, want at most %v", tt.nodes, took, tt.most)
		}
	}
}

func TestAFewSlowMembersDoNotFillTheSendBuffer(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, slow := range []int{1, 2} {
		c := smallBuffers(t, 5*slow, 1)
		c.ShareLink(span(0, 4*slow), Link{Bandwidth: slow * 1e6, Queue: 400 * time.Millisecond})
		c.ShareLink(span(4*slow, 5*slow), Link{Bandwidth: slow * 20_000})
		callInTurn(c, 0, 100, make([]byte, 60_000))
		until(t, c, 3*time.Minute, "all are accepted", func() bool { return c.Stats().Published == 100 }) // the slow ones need 300 s
	}
}

func TestASilentMemberHoldsBackNoLargeMessageOnAWideLink(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	c := formed(t, 6, 1)
	c.Run(15 * time.Second)
	for n := range uint64(15) {
		if n == 5 {
			c.Pause(5)
		}
		call(c, 0, 500_000, 0)
		if c.Stats().Published != n+1 {
			t.Fatalf("call %d waits", n)
		}
		c.Run(time.Second)
	}
}

func TestASlowMemberDoesNotFillItsLinkWithAnswersToPulls(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	c := smallBuffers(t, 5, 1)
	c.ShareLink(span(0, 4), Link{Bandwidth: 1_500_000, Queue: 400 * time.Millisecond})
	c.ShareLink([]int{4}, Link{Bandwidth: 50_000, Queue: 400 * time.Millisecond})
	for i := range 3 {
		callInTurn(c, i, 50, make([]byte, 60_000))
	}
	if _, all := c.RunUntil(15*time.Minute, time.Second, func() bool { return c.Stats().Delivered+c.Stats().Missed == 600 }); !all {
		t.Errorf("of 600 deliveries, %d are made and %d reported", c.Stats().Delivered, c.Stats().Missed)
	}
}

func TestLostAcksHoldBackNoLargeMessageOnALongRoute(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	waiting := testseed.Median(5, func(seed uint64) (most uint64) {
		c, all := formed(t, 3, seed), span(0, 3)
		c.Run(15 * time.Second)
		c.SetPath(all, all, Path{Delay: 300 * time.Millisecond})
		c.LossOn(all, all, 0.15)
		for n := range uint64(1200) {
			call(c, 0, 1500, 0)
			most = max(most, n+1-c.Stats().Published)
			c.Run(50 * time.Millisecond)
		}
		return most
	})
	if waiting > 40 {
		t.Errorf("in the median run up to %d calls wait", waiting)
	}
}

// The others need 100 s for these messages, and the slow member 25 minutes.
func TestAMemberBehindANarrowLinkDoesNotSetThePace(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(8) {
		c := formed(t, 5, seed)
		c.ShareLink(span(0, 4), Link{Bandwidth: 1e6, Queue: 400 * time.Millisecond})
		c.ShareLink(span(4, 5), Link{Bandwidth: 20_000})
		callInTurn(c, 0, 500, make([]byte, 60_000))
		until(t, c, 240*time.Second, "all are accepted", func() bool { return c.Stats().Published == 500 })
	}
}

func TestAMemberBehindANarrowLinkGetsABurstOfLargeMessages(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed, size := range []int{500_000, 3_000_000} {
		c, count := formed(t, 5, uint64(seed)), 6_000_000/size
		c.ShareLink(span(4, 5), Link{Bandwidth: 40_000})
		callInTurn(c, 0, count, make([]byte, size))
		until(t, c, 10*time.Minute, fmt.Sprint("all arrive with ", size, " bytes"), func() bool { return int(c.Stats().Delivered) == 4*count })
	}
}
