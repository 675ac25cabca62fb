package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// refusing returns a formed cluster whose hosts outlive their nodes.
func refusing(t testing.TB, n int, seed uint64, observe func(int, time.Duration, *core.Event)) *Cluster {
	t.Helper()
	network := DefaultNetwork()
	network.Refuse = true
	c := newCluster(t, Options{Nodes: n, Seed: seed, Network: network, Observe: observe})
	c.StartAll(0)
	until(t, c, 5*time.Second, "full views", c.Full)
	c.Run(time.Minute + time.Duration(seed)*137*time.Millisecond)
	return c
}

// The host of a crashed process refuses its traffic, so the crash is detected quickly.
func TestACrashIsKnownToAllWithinTwoSeconds(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, n := range []int{3, 5, 32} {
		var took []time.Duration
		for seed := range uint64(20) {
			c := refusing(t, n, seed, nil)
			c.Kill(n - 1)
			took = append(took, until(t, c, time.Minute, "dead everywhere", func() bool { return c.All(member.Dead, n-1) }))
			if f := c.Stats().FalseDeaths; f != 0 {
				t.Errorf("%d false deaths", f)
			}
		}
		slices.Sort(took)
		t.Logf("%d nodes: median %v", n, took[len(took)/2])
		if slices.Max(took) > 2*time.Second {
			t.Errorf("%d nodes: known to all after %v", n, took)
		}
	}
}

// firewall refuses traffic to one node from a given time on. A stateful firewall lets replies to
// the node through for two minutes after the node's last packet.
type firewall struct {
	node          int
	streams, rest bool // what it refuses
	stateful      bool
	loss          int // percent of datagrams, on all links
	clock         func() time.Duration
	from          time.Duration
	talked        map[int]time.Duration
	count         int
}

func (f *firewall) Meddle(from, to int, p *core.Packet) Fate {
	if f.count++; p.Lane == core.Datagram && f.count*7919%100 < f.loss {
		return Fate{Lost: true}
	}
	if from == f.node {
		f.talked[to] = f.clock()
	}
	if to != f.node || f.clock() < f.from {
		return Fate{}
	}
	if talked, ever := f.talked[from]; p.Lane == core.Datagram && f.stateful && ever && talked >= f.from && f.clock()-talked < 2*time.Minute {
		return Fate{}
	}
	return Fate{Refused: p.Lane == core.Stream && f.streams || p.Lane == core.Datagram && f.rest}
}

// A node behind a firewall that refuses connections is not declared dead while it lives.
func TestAFirewallThatRefusesKillsNobody(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for name, f := range map[string]firewall{
		"streams":            {streams: true},
		"streams, with loss": {streams: true, loss: 10},
		"datagrams":          {rest: true},
		"all but answers":    {streams: true, rest: true, stateful: true},
	} {
		for _, n := range []int{3, 32, 128} {
			for seed := range uint64(2) {
				f := f
				f.node, f.talked, f.from = n-1, make(map[int]time.Duration), time.Hour
				var c *Cluster
				f.clock = func() time.Duration { return c.Now() }
				network := DefaultNetwork()
				network.Refuse = true
				c = newCluster(t, Options{Nodes: n, Seed: seed, Network: network, Meddle: &f})
				c.StartAll(0)
				until(t, c, 10*time.Second, "full views", c.Full)
				c.Run(20*time.Second + time.Duration(seed)*237*time.Millisecond)
				f.from = c.Now()
				c.Run(time.Minute)
				if got := c.Stats().FalseDeaths; got != 0 {
					t.Errorf("%s, %d nodes, seed %d: %d false deaths", name, n, seed, got)
				}
			}
		}
	}
}

// A process that restarts within half a second is not declared dead. After a longer pause, only its
// previous epoch may be.
func TestAQuickRestartIsNoDeath(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, n := range []int{3, 32} {
		for _, gap := range []time.Duration{50 * time.Millisecond, 400 * time.Millisecond, time.Second} {
			for seed := range uint64(8) {
				var c *Cluster
				wrong := 0
				c = refusing(t, n, seed, func(_ int, _ time.Duration, e *core.Event) {
					if e.Kind != effect.MemberDied {
						return
					}
					if subject, _ := c.Index(e.ID); c.Machine(subject) != nil && c.Machine(subject).Member(0).Claim.Epoch == e.Claim.Epoch {
						wrong++
					}
				})
				c.Kill(n - 1)
				c.Run(gap)
				c.Start(n-1, 0)
				until(t, c, 10*time.Second, "full views", c.Full)
				c.Run(10 * time.Second)
				if deaths := c.Stats().Deaths; wrong > 0 || gap < time.Second/2 && deaths > 0 {
					t.Errorf("%d nodes, back after %v, seed %d: %d deaths, %d of them of the current epoch", n, gap, seed, deaths, wrong)
				}
			}
		}
	}
}
