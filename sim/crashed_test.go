package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// hostsRefuse returns a network whose hosts outlive their nodes.
func hostsRefuse() Network {
	network := DefaultNetwork()
	network.Refuse = true
	return network
}

// killFrom kills the nodes from first on.
func killFrom(l *Lab, first int) {
	for i := first; i < l.Len(); i++ {
		l.Kill(i)
	}
}

// allList returns the condition that each running node lists so many members for which is holds.
func allList(l *Lab, count int, is func(Member) bool) func() bool {
	return func() bool {
		return !slices.ContainsFunc(l.Running(), func(n *Node) bool {
			others := slices.DeleteFunc(n.Members(), func(m Member) bool { return !is(m) })
			return len(others) != count
		})
	}
}

func isCrashed(m Member) bool { return m.Crashed && !m.Held }

func isHeld(m Member) bool { return m.Held && !m.Crashed }

func countEvents(n *Node, kind EventKind) int {
	return len(slices.DeleteFunc(n.Events(), func(e Event) bool { return e.Kind != kind }))
}

func TestCrashedMembersAreNeverHeld(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		l := New(t, Options{Nodes: 6, Seed: seed, Network: hostsRefuse()})
		l.Advance(10 * time.Second)
		killFrom(l, 4)
		l.AdvanceUntil(5*time.Second, "proven crashes", allList(l, 2, isCrashed))
		for _, n := range l.Running() {
			if listed, suspected := len(n.Discovery().Members()), countEvents(n, PartitionSuspected); listed != 4 || suspected != 0 {
				t.Errorf("seed %d: %d members to talk to, a partition was suspected %d times", seed, listed, suspected)
			}
		}
		l.Start(5)
		l.AdvanceUntil(time.Second, "one crash, also at the node that has joined since", allList(l, 1, isCrashed))
		if told := countEvents(l.Node(5), Crashed); told != 0 {
			t.Errorf("seed %d: %d events about a member that the node never saw alive", seed, told)
		}
	}
}

// A quarter of the hosts are silent, as in a power cut, and then come back without their nodes.
func TestACrashIsProvenAfterTheVerdict(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(3) {
		l := New(t, Options{Nodes: 40, Seed: seed})
		l.Advance(10 * time.Second)
		killFrom(l, 30)
		l.Advance(time.Minute)
		l.AdvanceUntil(0, "held members", allList(l, 10, isHeld))
		l.Node(0).Events()
		l.SetNetwork(hostsRefuse())
		l.AdvanceUntil(time.Minute, "proven crashes", allList(l, 10, isCrashed))
		if told, held := countEvents(l.Node(0), Crashed), l.Node(0).Discovery().Held(); told != 10 || held != 0 {
			t.Errorf("seed %d: %d events, %d held", seed, told, held)
		}
	}
}

func TestTheLastMemberProvesCrashesAlone(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{2, 3, 6} {
		l := New(t, Options{Nodes: nodes, Seed: 1, Network: hostsRefuse()})
		l.Advance(10 * time.Second)
		killFrom(l, 1)
		l.AdvanceUntil(70*time.Second, "proven crashes", allList(l, nodes-1, isCrashed))
	}
}

// meddleFunc is a [Meddler] that is one function.
type meddleFunc func(from, to int, p *core.Packet) Fate

func (f meddleFunc) Meddle(from, to int, p *core.Packet) Fate { return f(from, to, p) }

func TestAMemberThatMissedTheProofFindsItOut(t *testing.T) {
	t.Parallel()
	deaf := true
	l := New(t, Options{Nodes: 6, Seed: 1, Network: hostsRefuse(), Meddle: meddleFunc(func(from, to int, p *core.Packet) Fate {
		return Fate{Lost: deaf && (from == 0 && to == 5 || to == 0 && carries(p, wire.TypeRefusal))}
	})})
	l.Advance(10 * time.Second)
	l.Kill(5)
	l.Advance(15 * time.Second)
	if m, _ := l.Node(0).Lookup("n5"); m.State != member.Dead || m.Crashed {
		t.Fatalf("without any refusal: %+v", m)
	}
	deaf = false
	l.AdvanceUntil(2*time.Minute, "a proven crash", allList(l, 1, isCrashed))
}

// carries reports whether a packet has a message of a type.
func carries(p *core.Packet, want wire.Type) bool {
	for rest := p.Payload; len(rest) > 0; {
		t, _, after, err := wire.Next(rest)
		if err != nil || t == want {
			return err == nil
		}
		rest = after
	}
	return false
}

// The firewall of one member refuses its streams to the far side of a partition.
func TestTheRefusalsOfOneMemberProveNothing(t *testing.T) {
	t.Parallel()
	cut := false
	l := New(t, Options{Nodes: 8, Seed: 1, Meddle: meddleFunc(func(from, to int, _ *core.Packet) Fate {
		across := cut && (from < 4) != (to < 4)
		return Fate{Lost: across, Refused: across && from == 0}
	})})
	l.Advance(10 * time.Second)
	cut = true
	l.Advance(5 * time.Minute)
	l.AdvanceUntil(0, "held members", allList(l, 4, isHeld))
}

// A firewall that rejects cannot be told from a crash, until the members have come back once.
func TestARejectingFirewallMisleadsOnce(t *testing.T) {
	t.Parallel()
	cut := false
	l := New(t, Options{Nodes: 8, Seed: 1, Meddle: meddleFunc(func(from, to int, _ *core.Packet) Fate {
		return Fate{Refused: cut && (from < 4) != (to < 4)}
	})})
	for _, is := range []func(Member) bool{isCrashed, isHeld} {
		l.Advance(5 * time.Minute)
		cut = true
		l.Advance(2 * time.Minute)
		l.AdvanceUntil(0, "the far side", allList(l, 4, is))
		cut = false
		l.AdvanceUntil(time.Minute, "full views", l.Full)
	}
}
