package sim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// sentTypes counts the messages of each type.
type sentTypes map[wire.Type]int

func (s sentTypes) Meddle(_, _ int, p *core.Packet) Fate {
	for t := range wire.Messages(p.Payload) {
		s[t]++
	}
	return Fate{}
}

func TestALongRouteGetsManyDigestsOnlyWhileAMemberPulls(t *testing.T) {
	t.Parallel()
	sent := sentTypes{}
	c := newCluster(t, Options{Nodes: 4, Seed: 1, Meddle: sent, Network: Network{Latency: 75 * time.Millisecond}})
	c.StartAll(0)
	c.Run(10 * time.Second)
	every(c, 25*time.Millisecond, func(int) { call(c, 0, 100, 0) })
	c.Run(5 * time.Second)
	calm := sent[wire.TypeHeard]
	if relays := sent[wire.TypeRelay]; calm > relays/2 {
		t.Errorf("%d digests beside %d relays", calm, relays)
	}
	clear(sent)
	c.CutBoth([]int{0}, []int{1})
	c.Run(5 * time.Second)
	if got := sent[wire.TypeHeard]; got < 3*calm {
		t.Errorf("%d digests while a member depends on them, and %d before", got, calm)
	}
}

func TestTheFirstLargeMessageWithoutUDPIsSentOnce(t *testing.T) {
	t.Parallel()
	const size = 8000
	c, all := newCluster(t, Options{Nodes: 7, Seed: 1, Timing: core.WAN()}), span(0, 7)
	c.SetLinkFault(all, all, LinkFault{NoUDP: true})
	c.StartAll(0)
	c.Run(4 * time.Second)
	before := c.Sent(1).FrameBytes
	call(c, 1, size, 0)
	c.Run(5 * time.Second)
	if copies := int(c.Sent(1).FrameBytes-before) / size; copies != len(all)-1 {
		t.Errorf("%d copies for %d members", copies, len(all)-1)
	}
}

func TestSpikesOfDelayOpenFewConnectionsInANewCluster(t *testing.T) {
	t.Parallel()
	c, all := newCluster(t, Options{Nodes: 60, Seed: 1, Network: Network{Latency: 50 * time.Millisecond}}), span(0, 60)
	c.StartAll(0)
	c.Run(10 * time.Second)
	c.SetPath(all, all, Path{Spike: 250 * time.Millisecond})
	before := c.Stats().Connections
	c.Run(40 * time.Second)
	if got := c.Stats().Connections - before; got > 168 {
		t.Errorf("%d connections", got)
	}
}

func TestMetadataFromBeforeTheJoinIsNeitherBroadcastNorPulled(t *testing.T) {
	t.Parallel()
	sent := sentTypes{}
	c := newCluster(t, Options{Nodes: 2, Seed: 1, Meddle: sent})
	c.Start(0)
	c.Start(1)
	c.Step(1, &core.Put{Key: "a", Value: []byte("1")})
	c.Step(1, &core.Put{Key: "b", Value: []byte("2")})
	c.joinAt(1, 0)
	c.Run(time.Second)
	c.Step(1, &core.Put{Key: "c", Value: []byte("3")})
	c.Run(10 * time.Millisecond)
	if got := c.Machine(0).MetaCount(c.ID(1)); got != 3 {
		t.Errorf("%d of 3 keys have arrived", got)
	}
	c.Run(time.Second)
	if sent[wire.TypeRelay] != 1 || sent[wire.TypePull] != 0 {
		t.Errorf("%d relays and %d pulls for one write after the join", sent[wire.TypeRelay], sent[wire.TypePull])
	}
}

func TestANodeWithoutUDPSendsNoDigestsInDatagrams(t *testing.T) {
	t.Parallel()
	sent, all := sentTypes{}, span(0, 12)
	c := newCluster(t, Options{Nodes: len(all), Seed: 1, Timing: core.WAN(), Meddle: meddleFunc(func(from, to int, p *core.Packet) Fate {
		if p.Lane == core.Datagram {
			sent.Meddle(from, to, p)
		}
		return Fate{Lost: p.Lane == core.Datagram}
	})})
	c.StartAll(0)
	c.Run(4 * time.Second)
	clear(sent)
	every(c, 100*time.Millisecond, func(int) { call(c, 1, 100, 0) })
	c.Run(3 * time.Second)
	if sent[wire.TypeHeard] > 0 || sent[wire.TypePing] == 0 {
		t.Errorf("datagrams had %d digests and %d pings", sent[wire.TypeHeard], sent[wire.TypePing])
	}
}
