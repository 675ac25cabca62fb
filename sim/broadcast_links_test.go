package sim_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// limitedLab is a cluster on limited links, whose last node may have a slower one.
type limitedLab struct {
	*sim.Lab
	sent uploads
	got  []int // messages, by node
}

func newLimitedLab(t *testing.T, seed uint64, nodes, bandwidth, last int) *limitedLab {
	lab := &limitedLab{sent: make(uploads, nodes), got: make([]int, nodes)}
	lab.Lab = sim.New(t, sim.Options{Nodes: nodes, Seed: seed, Meddle: lab.sent, Timing: core.WAN(), Network: sim.Network{Latency: 5 * time.Millisecond}})
	for i := range nodes {
		lab.SetLink(i, sim.Link{Bandwidth: bandwidth})
		lab.Node(i).OnMessage(func(m sim.Message) { lab.got[i] += min(len(m.Payload), 1) })
	}
	lab.SetLink(nodes-1, sim.Link{Bandwidth: last})
	lab.Advance(time.Minute)
	return lab
}

// othersHave reports whether all nodes but the last have some messages.
func (lab *limitedLab) othersHave(messages int) bool {
	return slices.Min(lab.got[:lab.Len()-1]) == messages
}

// Those that have passed a message on have measured queues, which must not mislead them when they send.
func TestSendersTakeTurnsOnLimitedLinks(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const size = 4 << 20
	for _, c := range []struct {
		nodes, mbit, slower int // the last node is so many times slower
		times, copies       float64
	}{
		{nodes: 3, mbit: 20, slower: 10, times: 1.5, copies: 1.4},
		{nodes: 4, mbit: 20, slower: 10, times: 1.5, copies: 1.3},
		{nodes: 16, mbit: 50, slower: 10, times: 3, copies: 1.3},
		{nodes: 16, mbit: 5, slower: 1, times: 1.6, copies: 1.1},
		{nodes: 16, mbit: 1, slower: 1, times: 1.7, copies: 1.1},
	} {
		bandwidth := c.mbit * 125_000
		lab := newLimitedLab(t, 1, c.nodes, bandwidth, bandwidth/c.slower)
		for i := range 2 {
			clear(lab.sent)
			must(t, lab.Node(i).Publish(t.Context(), sim.Message{Topic: "block", Payload: make([]byte, size)}))
			took := lab.AdvanceUntil(time.Minute, "the others have it", func() bool { return lab.othersHave(i + 1) })
			lab.Advance(30 * time.Second)
			if times, copies := took.Seconds()*float64(bandwidth)/size, float64(lab.sent[i])/size; times > c.times || copies > c.copies {
				t.Errorf("%+v, sender %d: %.2f times the time of one copy, and %.2f copies from the sender", c, i, times, copies)
			}
		}
	}
}

// Values that need a stream come at a steady pace. That is no slow link, and anti-entropy must go on: only it
// tells a node that has restarted of the end of its former epoch.
func TestSteadyLargeWritesDoNotHoldOffAntiEntropy(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, size := range []int{2000, 70_000} {
		lab := sim.New(t, sim.Options{Nodes: 2, Seed: 1, KeepDisk: true})
		must(t, done(lab.Node(0).Facts("").Put(t.Context(), "before", "1")))
		lab.Advance(5 * time.Second)
		lab.Restart(0)
		for i := range 600 {
			must(t, done(lab.Node(1).Facts("").Put(t.Context(), "steady", strconv.Itoa(i)+strings.Repeat("v", size))))
			lab.Advance(200 * time.Millisecond)
			if f := lab.Node(0).Freshness(); i > 25 && f.Age > 10*time.Second {
				t.Fatalf("values of %d B: after %d writes the age is %v (%s)", size, i, f.Age, f.Cause)
			}
		}
	}
}

// Equal shares must not make the fast half of a cluster wait for the uplinks of the slow one.
func TestSlowHelpersGetSmallerShares(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const size, bandwidth, fast = 4 << 20, 2_500_000, 4
	slowest := testseed.Median(9, func(seed uint64) (slowest time.Duration) {
		lab := newLimitedLab(t, seed, 2*fast, bandwidth, bandwidth)
		for i := range fast {
			lab.SetLink(fast+i, sim.Link{Bandwidth: bandwidth / 3})
		}
		for sent := range 3 {
			must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "block", Payload: make([]byte, size)}))
			took := lab.AdvanceUntil(time.Minute, "the fast ones have it", func() bool { return slices.Min(lab.got[:fast]) == sent+1 })
			slowest = max(slowest, took)
			lab.Advance(10 * time.Second)
		}
		return slowest
	})
	if times := slowest.Seconds() * bandwidth / size; times > 2 {
		t.Errorf("the slowest message takes %.2f times the time of one copy", times)
	}
}

// Acks come unevenly when the links are full. A helper whose acks are quick must not get more than its uplink can pass on.
func TestSeveralSendersAtOnceShareTheHelpersEvenly(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const size, bandwidth, senders = 4 << 20, 2_500_000, 3
	lab := newLimitedLab(t, 1, 16, bandwidth, bandwidth)
	for round := range 2 {
		for i := range senders {
			must(t, lab.Node(i).Publish(t.Context(), sim.Message{Topic: "block", Payload: make([]byte, size)}))
		}
		took := lab.AdvanceUntil(time.Minute, "all have them", func() bool { return slices.Min(lab.got) == senders*(round+1) })
		if times := took.Seconds() * bandwidth / (senders * size); times > 1.6 {
			t.Errorf("round %d: %.2f times the time of one copy of each", round, times)
		}
		lab.Advance(10 * time.Second)
	}
}

func TestASlowReceiverDoesNotAskForWhatWaitsForItsLink(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes = 12
	for size, seconds := range map[int]int{1 << 20: 20, 4 << 20: 45} {
		took := testseed.Median(5, func(seed uint64) time.Duration {
			lab := newLimitedLab(t, seed, nodes, 0, size/seconds)
			must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "block", Payload: make([]byte, size)}))
			return lab.AdvanceUntil(5*time.Minute, "the message", func() bool { return lab.got[nodes-1] == 1 })
		})
		if took > time.Minute {
			t.Errorf("%d bytes take %v on a link that needs %d s for them", size, took, seconds)
		}
	}
}

// A delegate that cannot keep up sends late chunks all the time. They must not keep others from asking for the rest.
func TestAnOverloadedMemberDelaysNoOtherForLong(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes, size, messages, behindMax = 12, 500_000, 30, 6
	for seed := uint64(7); seed < 10; seed++ {
		lab := newLimitedLab(t, seed, nodes, 2_500_000, 50_000)
		for i := range messages {
			must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "t", Payload: make([]byte, size), Ordered: true}))
			if lab.Advance(time.Second); slices.Min(lab.got[:nodes-1]) < i-behindMax {
				t.Fatalf("seed %d: the nodes have %v of %d messages", seed, lab.got, i+1)
			}
		}
	}
}

func TestFewCopiesOfABurstOfFactsCrossZones(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes, facts, size = 24, 3000, 1000
	crossing := testseed.Median(3, func(seed uint64) int {
		var sent traffic
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: seed, Meddle: &sent, Network: sim.Network{Latency: 5 * time.Millisecond}})
		inZones(t, lab, 3)
		sent = traffic{}
		for i := range facts {
			must(t, done(lab.Node(0).Facts("f").Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", size))))
		}
		lab.Advance(20 * time.Second)
		for _, n := range lab.Running() {
			if _, has := n.Facts("f").Get(strconv.Itoa(facts - 1)); !has {
				t.Errorf("%s lacks the last fact", n.Name())
			}
		}
		return sent.crossing
	})
	if crossing/(facts*size) > 5 { // most runs have two copies, and some nearly five; without zones there are about 17
		t.Errorf("%d bytes between zones, for %d of facts", crossing, facts*size)
	}
}

func TestLargeMessagesForFrozenMembersHoldUpNoSmallOne(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 4, Seed: 1})
	lab.Pause(2)
	lab.Pause(3)
	for range 2 {
		must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "block", Payload: make([]byte, 10_000)}))
	}
	lab.Advance(5100 * time.Millisecond)
	began := lab.Now()
	must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "note"}))
	if waited := lab.Now() - began; waited > 0 {
		t.Errorf("it has waited for %v", waited)
	}
}
