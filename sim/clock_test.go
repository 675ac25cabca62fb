package sim

import (
	"net/netip"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/member"
)

// The cluster wakes a node at the earliest time at which the node's clock shows its deadline,
// whatever the drift. Waking it a nanosecond earlier would cause an endless loop of useless
// wake-ups.
func TestClockIsReadAtTheFirstTime(t *testing.T) {
	t.Parallel()
	for _, drift := range []int64{0, 1, -1, 500, -500, 333_333, -499_999, million} {
		k := clock{since: 1_000, reads: 77, drift: drift}
		for _, reading := range []member.Time{78, 79, 1_000, 999_999_999, 1 << 50} {
			at := k.when(reading)
			if k.read(at) < reading || k.read(at-1) >= reading {
				t.Errorf("drift %d: reads %d at %d and %d just before, want %d", drift, k.read(at), at, k.read(at-1), reading)
			}
		}
		before := k.read(5_000)
		k.bend(5_000)
		k.drift = 0
		if got := k.read(5_010); got != before+10 {
			t.Errorf("drift %d: the clock reads %d after a bend, want %d", drift, got, before+10)
		}
	}
}

// A stream that breaks while its sender is frozen must not wake the sender. A frozen clock stands
// still, so the search for the next wake-up time used to loop forever.
func TestFrozenNodeHearsOfABrokenStreamWhenItResumes(t *testing.T) {
	t.Parallel()
	failed := 0
	c := newCluster(t, Options{Nodes: 2, Seed: 1, Observe: func(_ int, _ time.Duration, e *core.Event) {
		if e.Kind == effect.JoinFailed {
			failed++
		}
	}})
	c.Drift(1, 500)
	c.Start(1, 0) // which is down
	c.Suspend(1)
	if c.Run(brokenAfter + time.Second); failed != 0 {
		t.Error("a suspended node heard that its join failed")
	}
	c.Resume(1)
	if c.Run(time.Millisecond); failed != 1 {
		t.Errorf("%d joins failed after it resumed, want 1", failed)
	}
}

// paused counts how often nodes noticed that they had not run.
func paused(n *int) func(int, time.Duration, *core.Event) {
	return func(_ int, _ time.Duration, e *core.Event) {
		if e.Kind == effect.Paused {
			*n++
		}
	}
}

func TestSuspendedNodeSeesNoTimePass(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		freeze func(*Cluster)
		want   int
	}{
		{"pause", func(c *Cluster) { c.Pause(2) }, 1},
		{"suspend", func(c *Cluster) { c.Suspend(2) }, 0},
	} {
		noticed := 0
		c := newCluster(t, Options{Nodes: 5, Seed: 1, Observe: paused(&noticed)})
		c.StartAll(0)
		c.Run(20 * time.Second)
		tt.freeze(c)
		c.Run(10 * time.Second)
		c.Resume(2)
		c.Run(time.Second)
		if noticed != tt.want {
			t.Errorf("%s: noticed %d times, want %d", tt.name, noticed, tt.want)
		}
		until(t, c, time.Minute, "full views", c.Full)
	}
}

func TestJumpOfAClockIsNoticedAndDriftIsNot(t *testing.T) {
	t.Parallel()
	noticed := 0
	c := newCluster(t, Options{Nodes: 5, Seed: 1, Observe: paused(&noticed)})
	c.StartAll(0)
	c.Drift(1, 500)
	c.Drift(3, -500)
	c.Run(10 * time.Minute)
	if noticed != 0 || !c.Full() || c.Stats().Suspicions != 0 {
		t.Errorf("drift: %d pauses, %d suspicions", noticed, c.Stats().Suspicions)
	}
	c.Jump(2, time.Hour)
	c.Run(time.Minute)
	if noticed != 1 || !c.Full() || c.Stats().Deaths != 0 {
		t.Errorf("jump: %d pauses, want 1; %d deaths", noticed, c.Stats().Deaths)
	}
}

// A node that moved is found again, and what was sealed for it does not reach
// the node that took its address.
func TestMoveAndRollback(t *testing.T) {
	t.Parallel()
	c := formed(t, 6, 1)
	old := c.Addr(4)
	c.Kill(4)
	c.Kill(5)
	c.Move(5, old)
	c.Move(4, netip.MustParseAddrPort("10.9.9.9:7946"))
	c.Start(4, 0)
	c.Start(5, 0)
	until(t, c, time.Minute, "full views", c.Full)
	if i, ok := c.At(old); !ok || i != 5 {
		t.Errorf("node %d is at the address, want 5", i)
	}
	c.Kill(4)
	c.Start(4, 0)
	c.Kill(4)
	c.Rollback(4, 2)
	c.Start(4, 0)
	if e := c.Epoch(4); e != 2 {
		t.Errorf("epoch %d after a rollback by two from three, want 2", e)
	}
	until(t, c, time.Minute, "full views", c.Full)
	if e := c.Machine(4).Member(0).Claim.Epoch; e <= 3 {
		t.Errorf("epoch %d after the node learnt of its earlier epochs, want more than 3", e)
	}
}

func TestWrongClocksLeaveNoMemberWithoutProbes(t *testing.T) {
	t.Parallel()
	const nodes = 15
	longest := testseed.Median(7, func(seed uint64) (longest time.Duration) {
		probed := make(map[member.NodeID]time.Duration)
		c := newCluster(t, Options{Nodes: nodes, Seed: seed, Observe: func(_ int, now time.Duration, e *core.Event) {
			if e.Kind == effect.ProbeAcked {
				longest, probed[e.ID] = max(longest, now-probed[e.ID]), now
			}
		}})
		c.StartAll(0)
		for i := range nodes {
			c.Skew(i, time.Duration(i*i*3)*time.Second)
		}
		c.Run(time.Minute)
		longest = 0
		c.Run(30 * time.Second)
		return longest
	})
	if longest == 0 || longest > 1300*time.Millisecond {
		t.Errorf("a member was not probed for %v", longest)
	}
}
