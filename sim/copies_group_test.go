package sim_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/sim"
)

// commits makes writes with three copies at one of ten nodes, and counts what they cost.
type commits struct {
	*sim.Lab
	t      *testing.T
	random *rand.Rand

	writes, syncs int // syncs are those of the two other members
	bare          int // requests to save in a packet without a write
	waited        time.Duration
}

func newCommits(t *testing.T, latency time.Duration) *commits {
	c := &commits{t: t, random: rand.New(rand.NewPCG(testseed.Shift[uint64](1), 1))}
	c.Lab = sim.New(t, sim.Options{Nodes: 10, Seed: 1, KeepDisk: true, Meddle: c, Network: sim.Network{Latency: latency}})
	c.Advance(10 * time.Second)
	return c
}

func (c *commits) Meddle(_, _ int, p *core.Packet) (fate sim.Fate) {
	count := make(map[wire.Type]int)
	for t := range wire.Messages(p.Payload) {
		count[t]++
	}
	c.syncs += count[wire.TypeSaved]
	if count[wire.TypeRelay] == 0 {
		c.bare += count[wire.TypeSave]
	}
	return fate
}

func (c *commits) put() wire.Dot {
	w := &core.Write{Change: facts.Change{Key: fmt.Sprint(c.random.IntN(100)), Value: fmt.Sprintf("%0100d", c.Now())}}
	c.Step(0, w)
	must(c.t, w.Err)
	return w.Dot
}

func (c *commits) write(then func()) {
	began, wait := c.Now(), &core.Replicate{Dot: c.put(), Members: 3}
	wait.Then = func() {
		must(c.t, (*copies.Wait)(wait).Err())
		c.writes++
		c.waited += c.Now() - began
		then()
	}
	c.Step(0, wait)
}

// client writes again within a millisecond of each answer, until a time.
func (c *commits) client(until time.Duration) {
	if c.Now() < until {
		c.After(time.Duration(c.random.Int64N(int64(time.Millisecond))), func() { c.write(func() { c.client(until) }) })
	}
}

func (c *commits) startClients(count int, span time.Duration) {
	for range count {
		c.client(c.Now() + span)
	}
}

// measure forgets the counts, lets time pass, and returns the mean time of a write.
func (c *commits) measure(span time.Duration) time.Duration {
	c.writes, c.syncs, c.bare, c.waited = 0, 0, 0, 0
	c.Advance(span)
	return c.waited / time.Duration(c.writes)
}

const lanLatency = 250 * time.Microsecond

func TestConcurrentClientsShareOneSync(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, clients := range []int{4, 16, 64} {
		c := newCommits(t, lanLatency)
		c.startClients(clients, time.Second)
		c.Advance(100 * time.Millisecond)
		c.measure(200 * time.Millisecond)
		if groups := c.writes/clients + 1; c.syncs > 2*groups {
			t.Errorf("%d clients: %d writes took %d syncs at two members, want at most %d", clients, c.writes, c.syncs, 2*groups)
		}
	}
}

func TestARequestToSaveSharesThePacketOfItsWrite(t *testing.T) {
	t.Parallel()
	c := newCommits(t, lanLatency)
	c.startClients(1, time.Second)
	c.measure(100 * time.Millisecond)
	if c.bare > 0 {
		t.Errorf("%d writes sent %d requests in packets of their own", c.writes, c.bare)
	}
}

func TestTheLastClientOfAGroupIsAsFastAsBefore(t *testing.T) {
	t.Parallel()
	c := newCommits(t, lanLatency)
	c.startClients(1, time.Second)
	before := c.measure(50 * time.Millisecond)
	c.startClients(15, 200*time.Millisecond)
	c.Advance(220 * time.Millisecond)
	if after := c.measure(50 * time.Millisecond); after > before {
		t.Errorf("a write takes %v, and took %v before the others came", after, before)
	}
}

func TestADefaultWriteDoesNotWaitForAGroup(t *testing.T) {
	t.Parallel()
	c := newCommits(t, lanLatency)
	confirm := func() (took time.Duration) {
		began := c.Now()
		c.put()
		c.Step(0, &core.Confirm{Then: func() { took = c.Now() - began }})
		c.Advance(100 * time.Millisecond)
		return took
	}
	alone := confirm()
	c.startClients(16, time.Second)
	c.Advance(200 * time.Millisecond)
	c.HangDisk(0) // the group does not return
	c.Advance(10 * time.Millisecond)
	if took := confirm(); took != alone {
		t.Errorf("it takes %v, and took %v alone", took, alone)
	}
}

// arrive makes writes at random times, whatever has become of earlier ones.
func (c *commits) arrive(gap time.Duration, write func()) {
	c.After(time.Duration(c.random.Int64N(int64(2*gap))), func() {
		write()
		c.arrive(gap, write)
	})
}

func TestWritesThatFollowNoAnswersAreRarelyHeld(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, latency := range []time.Duration{lanLatency, 5 * time.Millisecond, 40 * time.Millisecond} {
		mean := func(released bool) time.Duration {
			c := newCommits(t, latency)
			c.arrive(latency/4+300*time.Microsecond, func() {
				c.write(func() {})
				if released {
					c.Step(0, new(core.Confirm))
				}
			})
			c.Advance(time.Second)
			return c.measure(time.Second)
		}
		if got, unheld := mean(false), mean(true); got > unheld+unheld/8 {
			t.Errorf("latency %v: a write takes %v, and %v if none is held", latency, got, unheld)
		}
	}
}
