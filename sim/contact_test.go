package sim

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
)

func distantNodes(t *testing.T) *Cluster {
	t.Helper()
	return newCluster(t, Options{Nodes: 3, Seed: 1, KeepDisk: true, Network: Network{Latency: 20 * time.Millisecond}})
}

func (c *Cluster) putKey(i int, key string) {
	c.Step(i, &core.Write{Change: facts.Change{Key: key, Value: "v"}})
}

// requireKeysWhenReady lets a second pass, in which a node must get some keys, and must not pass WaitReady before.
func requireKeysWhenReady(t *testing.T, c *Cluster, i, want int) {
	t.Helper()
	_, ok := c.RunUntil(time.Second, time.Millisecond, func() bool { return c.isReady(i) && !c.Machine(i).Loading().Joining })
	if got := c.Machine(i).SharedStats().Keys; !ok || got != want {
		t.Errorf("node %d has %d of %d keys, and the status %+v", i, got, want, c.Machine(i).Loading())
	}
}

// awaitJoin joins as an application does, and returns when the contact has answered.
func awaitJoin(t *testing.T, c *Cluster, i, contact int) {
	t.Helper()
	c.Step(i, &core.Join{Addrs: []netip.AddrPort{c.Addr(contact)}, Insist: true})
	if _, ok := c.RunUntil(time.Second, time.Millisecond, func() bool { return !c.Machine(i).JoinWaitsFor(c.Addr(contact)) }); !ok {
		t.Fatal("the join has not ended")
	}
}

func TestALoneNodeDeniesNoKeyOfAMemberThatHasJoinedIt(t *testing.T) {
	t.Parallel()
	for keys := range 2 {
		c := distantNodes(t)
		startSide(c, span(0, 2), keys)
		c.Start(2)
		// If a datagram overtook the response, the lone node could already be syncing the members.
		c.SetLinkFault(span(0, 2), []int{2}, LinkFault{NoUDP: keys == 0})
		awaitJoin(t, c, 0, 2)
		c.Heal()
		if c.isReady(2) != (keys == 0) {
			t.Errorf("the member has %d keys, and the lone node says %v", keys, c.Machine(2).Loading().Err)
		}
		requireKeysWhenReady(t, c, 2, keys)
	}
}

func TestAJoinWithinTheClusterBringsTheKeysOfTheContact(t *testing.T) {
	t.Parallel()
	c := distantNodes(t)
	startSide(c, span(0, 2), 1)
	c.Start(2)
	c.putKey(2, "never broadcast")
	c.Run(time.Minute)
	awaitJoin(t, c, 0, 2)
	requireKeysWhenReady(t, c, 0, 2)
	c.putKey(1, "puts off anti-entropy")
	awaitJoin(t, c, 1, 0)
	if !c.isReady(1) {
		t.Error("the join has made a member unready")
	}
	requireKeysWhenReady(t, c, 1, 3)
}

// In the state Syncing, a crash of both would leave the node waiting for an operator.
//
// The test keeps datagrams from overtaking the response to the join. If a probe does overtake it, the lone node reports
// that it has no facts, and the new node saves the state Unsure until its sync ends. That is a known limit.
func TestItsOwnWritesAreNoHalfSyncForANewNode(t *testing.T) {
	t.Parallel()
	c := distantNodes(t)
	c.Start(1, 0)
	c.putKey(1, "own")
	c.Start(2)
	c.SetLinkFault([]int{1}, []int{2}, LinkFault{NoUDP: true})
	awaitJoin(t, c, 2, 1)
	c.Heal()
	for range 1000 {
		c.Run(time.Millisecond)
		if state := c.Machine(1).Loading().Saved.State; state == catchup.Syncing || state == catchup.Unsure {
			t.Fatalf("at %v the node saves the state %d", c.Now(), state)
		}
	}
	requireKeysWhenReady(t, c, 1, 1)
}

func TestARestartedNodePrefersItsPeerToALoneNodeThatAnswersFirst(t *testing.T) {
	t.Parallel()
	c := distantNodes(t)
	startSide(c, span(0, 2), 1)
	c.Kill(1)
	c.putKey(0, "missed")
	c.Run(time.Minute)
	c.SetNetwork(Network{Latency: time.Millisecond})
	c.Start(2)
	c.putKey(2, "lone")
	c.CutBoth([]int{0}, []int{1})
	c.Start(1, 2)
	c.After(100*time.Millisecond, func() {
		c.Heal()
		c.joinAt(1, 0)
	})
	requireKeysWhenReady(t, c, 1, 3)
}

func TestSilentSeedsAreAskedAgainBeforeALateBootstrap(t *testing.T) {
	t.Parallel()
	c := distantNodes(t)
	c.CutBoth([]int{0}, span(1, 3))
	c.Start(1, 0)
	c.Run(2 * catchup.Patience)
	c.Start(2, 1)
	if _, ok := c.RunUntil(time.Second, time.Millisecond, func() bool { return len(c.Machine(1).SilentSeeds()) == 1 }); !ok {
		t.Error("the node names no seed to ask")
	}
}

// joinAContactThatIsAhead makes node 0 join node 1 of its cluster, whose last write it has missed.
func joinAContactThatIsAhead(t *testing.T, meanwhile func(*Cluster)) *Cluster {
	t.Helper()
	c := distantNodes(t)
	startSide(c, span(0, 3), 1)
	c.CutBoth([]int{0}, span(1, 3))
	c.putKey(1, "missed")
	c.Run(30 * time.Millisecond)
	c.Heal()
	c.putKey(0, "own")
	for k := range 2000 {
		c.After(time.Duration(k)*5*time.Millisecond, func() { c.putKey(2, fmt.Sprint(k%10)) })
	}
	c.After(time.Millisecond, func() { meanwhile(c) })
	awaitJoin(t, c, 0, 1)
	if !c.Machine(0).Loading().Joining {
		t.Fatal("the node does not fetch from its contact")
	}
	return c
}

func TestTheFetchAfterAJoinWithinTheClusterEnds(t *testing.T) {
	t.Parallel()
	for _, isCut := range []bool{false, true} {
		c := joinAContactThatIsAhead(t, func(*Cluster) {})
		if isCut {
			c.CutBoth([]int{0}, []int{1})
		}
		c.Run(3 * time.Second)
		if status := c.Machine(0).Loading(); status.Joining || status.Err != nil {
			t.Errorf("cut %t: the status is %+v", isCut, status)
		}
	}
}

func TestABackgroundJoinDoesNotCancelTheFetchOfAnExplicitOne(t *testing.T) {
	t.Parallel()
	joinAContactThatIsAhead(t, func(c *Cluster) { c.Step(0, &core.Join{Addrs: []netip.AddrPort{c.Addr(2)}}) })
}
