package sim_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// TCP fills the queue before half of the members. The loss stands for the datagrams that a full queue drops.
func TestSmallMessagesPassAFloodOfLargeOnes(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const runs = 200
	slow := 0
	for seed := range uint64(runs) {
		if slowestSmallMessage(t, seed) > 12*time.Second {
			slow++
		}
	}
	t.Logf("%d slow runs", slow)
	// About 6 % of all runs are slow, and a third without the extra retransmissions. The limit is five standard
	// deviations from both.
	if slow > 30 {
		t.Errorf("in %d of %d runs, a delivery takes more than 12 s", slow, runs)
	}
}

// slowestSmallMessage returns the longest time that a small message takes during a flood. All of them must arrive.
func slowestSmallMessage(t *testing.T, seed uint64) time.Duration {
	lab := sim.New(t, sim.Options{Nodes: 4, Seed: seed})
	lab.Advance(20 * time.Second)
	far := sim.Span(2, 4)
	lab.ShareLink(far, sim.Link{Bandwidth: 32_000, Queue: 500 * time.Millisecond})
	lab.SetNetwork(sim.Network{Latency: 5 * time.Millisecond, Loss: 0.2})
	var sent, took []time.Duration
	for _, i := range far {
		lab.Node(i).Handle(t.Context(), "small", func(_ context.Context, m sim.Message) {
			took = append(took, lab.Now()-sent[m.Payload[0]])
		})
	}
	for i := range byte(40) {
		lab.After(0, func() { // in a handler, the call does not wait
			_ = lab.Node(0).Publish(t.Context(), sim.Message{Topic: "large", Payload: make([]byte, 50_000)}) // a flood may be refused
		})
		sent = append(sent, lab.Now())
		if _, err := lab.Node(0).Broadcast(t.Context(), sim.Message{Topic: "small", Payload: []byte{i}}); err != nil {
			t.Fatal(err)
		}
		lab.Advance(500 * time.Millisecond)
	}
	for len(took) < len(far)*len(sent) && lab.Now() < 10*time.Minute {
		lab.Advance(time.Second)
	}
	if len(took) != len(far)*len(sent) {
		t.Fatalf("run %d: %d of %d deliveries", seed, len(took), len(far)*len(sent))
	}
	return slices.Max(took)
}

// All later writes wait for a lost one, and only a question confirms them afterwards.
func TestSmallWritesPassAFloodOfLargeMessages(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes, seeds, writes = 4, 7, 40
	confirmed := 0
	missing := testseed.Median(seeds, func(seed uint64) (missing int) {
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: seed})
		lab.Advance(20 * time.Second)
		lab.ShareLink(sim.Span(0, nodes), sim.Link{Bandwidth: 32_000, Queue: 400 * time.Millisecond})
		lab.SetNetwork(sim.Network{Latency: 5 * time.Millisecond, Loss: 0.2})
		for i := range writes {
			key := fmt.Sprint(i)
			must(t, done(lab.Node(1).Facts("").Put(t.Context(), key, "x")))
			lab.Node(1).OnConfirmed(func(lacking []sim.Member) {
				if len(lacking) == 0 {
					confirmed++
				}
			})
			for n := range nodes {
				lab.After(0, func() {
					_ = lab.Node(n).Publish(t.Context(), sim.Message{Topic: "large", Payload: make([]byte, 60_000)}) // a flood may be refused
				})
				lab.After(15*time.Second, func() {
					if _, found := lab.Node(n).Facts("").Get(key); !found {
						missing++
					}
				})
			}
			lab.Advance(time.Second)
		}
		lab.Advance(15 * time.Second)
		return missing
	})
	t.Logf("%d of %d writes were confirmed", confirmed, seeds*writes)
	if 2*confirmed < seeds*writes || missing > 0 {
		t.Errorf("%d of %d writes were confirmed, and in the median run %d copies were missing after 15 s", confirmed, seeds*writes, missing)
	}
}

// After a loss, a member holds the next writes back, so their receipts do not count it. Only a question shows that it has them.
func TestWritesAreConfirmedBehindAForeignQueueThatLosesAFew(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{2, 3, 5} {
		const writes = 200
		confirmed := testseed.Median(3, func(seed uint64) (confirmed int) {
			lab := sim.New(t, sim.Options{Nodes: nodes, Seed: seed})
			lab.Advance(20 * time.Second)
			lab.SetNetwork(sim.Network{Latency: 250 * time.Millisecond, Loss: 0.03})
			lab.Advance(3 * time.Second)
			for i := range writes {
				if _, err := lab.Node(0).Facts("").Put(t.Context(), fmt.Sprint(i), "x"); err != nil {
					t.Fatal(err)
				}
				began := lab.Now()
				lab.Node(0).OnConfirmed(func(lacking []sim.Member) {
					if len(lacking) == 0 && lab.Now()-began < 6*time.Second {
						confirmed++
					}
				})
				lab.Advance(100 * time.Millisecond)
			}
			lab.Advance(6 * time.Second)
			return confirmed
		})
		if confirmed < writes*4/5 {
			t.Errorf("%d nodes: %d of %d writes were confirmed within 6 s", nodes, confirmed, writes)
		}
	}
}
