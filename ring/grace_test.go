package ring_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
	"github.com/hearsay-gossip/hearsay/sim"
)

const grace = time.Minute

// graceLab is a cluster whose members have zones and the weight 200, and follow a ring with a grace period.
type graceLab struct {
	*sim.Lab
	t       *testing.T
	keepers map[int]*ring.Keeper
	// reported has the ring of each node's last callback, and moves counts the callbacks of node 0 that moved keys.
	reported map[int]*ring.Ring
	moves    int
}

func newGraceLab(t *testing.T, running int, opts ring.Options) *graceLab {
	l := &graceLab{t: t, keepers: map[int]*ring.Keeper{}, reported: map[int]*ring.Ring{}}
	l.Lab = sim.Prepare(t, sim.Options{Nodes: running + 1, Seed: 1, KeepDisk: true})
	opts.Grace, opts.Tokens = grace, 4
	l.OnStart(func(n *sim.Node) {
		i := n.Index()
		l.setMeta(i, "zone", fmt.Sprint("z", i%3))
		l.setMeta(i, "weight", "200")
		k, err := ring.Of(t.Context(), n, opts, func(before, after *ring.Ring) {
			l.reported[i] = after
			if i == 0 && placementOf(before) != placementOf(after) {
				l.moves++
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		l.keepers[i] = k
	})
	for i := range running {
		l.Start(i)
	}
	l.Advance(10 * time.Second)
	l.moves = 0
	return l
}

func placementOf(r *ring.Ring) (text string) {
	for _, m := range r.Members() {
		text += fmt.Sprintln(m.ID, m.Zone, m.Weight)
	}
	return text
}

func (l *graceLab) setMeta(i int, key, value string) {
	if err := l.Node(i).SetMeta(l.t.Context(), key, []byte(value)); err != nil {
		l.t.Fatal(err)
	}
}

func (l *graceLab) leave(i int) { _ = l.Node(i).Shutdown(l.t.Context()) }

// requirePlace checks how some nodes have placed a member, both in their rings and in their callbacks.
func (l *graceLab) requirePlace(subject int, want string, nodes ...int) {
	l.t.Helper()
	for _, i := range nodes {
		for _, r := range []*ring.Ring{l.keepers[i].Ring(), l.reported[i]} {
			got := "off"
			if m, on := r.Member(l.Node(subject).ID()); on {
				got = fmt.Sprint(m.State, " ", m.Zone, " ", m.Weight)
			}
			if got != want {
				l.t.Fatalf("at %v, n%d has n%d as %q, want %q", l.Now(), i, subject, got, want)
			}
		}
	}
}

// passGrace lets time pass until an offset from the end of a member's grace period.
func (l *graceLab) passGrace(subject int, offset time.Duration) {
	m, _ := l.Node(0).LookupID(l.Node(subject).ID())
	l.Advance(m.Since.Add(grace + offset).Sub(l.Node(0).Now()))
}

func TestNoKeyMovesWhileMembersRestartInTime(t *testing.T) {
	for _, size := range []int{2, 6} {
		l := newGraceLab(t, size, ring.Options{})
		for i := 1; i < size; i++ {
			for _, stop := range []func(int){l.leave, l.Kill} {
				stop(i)
				l.Advance(45 * time.Second)
				l.requirePlace(i, fmt.Sprintf("suspect z%d 200", i%3), 0)
				l.Restart(i)
				l.Advance(5 * time.Second)
				l.requirePlace(i, fmt.Sprintf("alive z%d 200", i%3), 0)
			}
		}
		l.Advance(2 * grace)
		if l.moves > 0 {
			t.Errorf("keys moved %d times among %d members", l.moves, size)
		}
	}
}

func TestAMemberInItsGracePeriodHasAStandIn(t *testing.T) {
	l := newGraceLab(t, 4, ring.Options{Replicas: 1})
	l.leave(3)
	l.Advance(time.Second)
	r, away, owned := l.keepers[0].Ring(), l.Node(3).ID(), 0
	for i := range 100 {
		key := fmt.Append(nil, i)
		if owner, _ := r.Owner(key); owner.ID == away {
			owned++
			if reachable := r.Replicas(key).Reachable(); len(reachable) != 1 || reachable[0].For != away {
				t.Errorf("key %d goes to %+v", i, reachable)
			}
		}
	}
	if owned == 0 {
		t.Error("the member has lost its keys")
	}
}

func TestANewNodeEndsAGracePeriodWhenTheOthersDo(t *testing.T) {
	for name, c := range map[string]struct {
		leaves, optIn bool
	}{
		"a dead member":                {},
		"a member that has left":       {leaves: true},
		"the same, if members opt in":  {leaves: true, optIn: true},
		"a dead member that opted in ": {optIn: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newGraceLab(t, 5, ring.Options{OptIn: c.optIn})
			if c.leaves {
				l.leave(4)
			} else {
				l.Kill(4)
			}
			l.Advance(40 * time.Second)
			l.Start(5)
			l.passGrace(4, -time.Second)
			l.requirePlace(4, "suspect z1 200", 0, 1, 2, 3, 5)
			l.passGrace(4, time.Second)
			l.requirePlace(4, "off", 0, 1, 2, 3, 5)
			l.Restart(5)
			l.Advance(time.Second)
			l.requirePlace(4, "off", 5)
		})
	}
}

func TestAMemberThatWillNotReturnGetsNoGrace(t *testing.T) {
	for name, remove := range map[string]func(*graceLab){
		"drained": func(l *graceLab) {
			l.setMeta(4, "weight", "0")
			l.leave(4)
		},
		"replaced": func(l *graceLab) {
			l.leave(4)
			l.Advance(5 * time.Second)
			l.Rename(5, "n4")
			l.Start(5)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newGraceLab(t, 5, ring.Options{})
			remove(l)
			l.Advance(5 * time.Second)
			l.requirePlace(4, "off", 0, 1, 2, 3)
		})
	}
}

func TestNodesAgreeOnTheLastWeightOfAMemberThatLeaves(t *testing.T) {
	l := newGraceLab(t, 20, ring.Options{})
	for i := 15; i < 20; i++ {
		l.setMeta(i, "weight", "300")
		l.leave(i)
		l.Advance(5 * time.Second)
		l.requirePlace(i, fmt.Sprintf("suspect z%d 300", i%3), sim.Span(0, 15)...)
	}
}

func TestAWeightThatKeepsChangingDoesNotHoldUpAShutdown(t *testing.T) {
	l := newGraceLab(t, 3, ring.Options{})
	l.setMeta(2, "weight", "300")
	l.leave(2)
	l.Advance(900 * time.Millisecond)
	l.setMeta(2, "weight", "400")
	l.Advance(500 * time.Millisecond)
	if m, _ := l.Node(0).LookupID(l.Node(2).ID()); m.State != member.Left {
		t.Errorf("the member is %v", m.State)
	}
}

// Which of two namesakes is declared dead last is up to chance, and can differ from node to node.
func TestNamesakesThatGoTogetherGetNoGrace(t *testing.T) {
	l := newGraceLab(t, 5, ring.Options{})
	l.Kill(4)
	l.Rename(5, "n4")
	l.Start(5)
	l.AdvanceUntil(2*time.Second, "the successor", func() bool { _, on := l.keepers[0].Ring().Member(l.Node(5).ID()); return on })
	l.Advance(200 * time.Millisecond)
	l.leave(5)
	l.Advance(30 * time.Second)
	l.requirePlace(4, "off", 0, 1, 2, 3)
	l.requirePlace(5, "off", 0, 1, 2, 3)

	l.Restart(5)
	l.Advance(5 * time.Second)
	l.leave(5)
	l.Advance(5 * time.Second)
	l.requirePlace(5, "suspect z2 200", 0, 1, 2, 3)
}

func TestALateGoodbyeDoesNotBringAMemberBack(t *testing.T) {
	l := newGraceLab(t, 10, ring.Options{})
	l.Cut([]int{5, 6}, []int{0, 1, 2, 3, 4, 7, 8, 9})
	l.Advance(2 * grace)
	l.requirePlace(5, "off", 0)
	l.leave(5)
	l.Advance(2 * time.Second)
	l.Heal()
	l.AdvanceUntil(grace/2, "the goodbye", func() bool {
		return slices.ContainsFunc(l.Node(0).Members(), func(m sim.Member) bool { return m.State == member.Left })
	})
	l.Advance(time.Second)
	l.requirePlace(5, "off", 0)
}

func TestAFlappingMemberGetsNoGrace(t *testing.T) {
	l := newGraceLab(t, 6, ring.Options{})
	isFlapping := func() bool { m, _ := l.Node(0).LookupID(l.Node(5).ID()); return m.Flapping }
	for tries := 0; !isFlapping() && tries < 10; tries++ {
		l.Cut([]int{5}, sim.Span(0, 5))
		l.Advance(15 * time.Second)
		l.Heal()
		l.Advance(10 * time.Second)
	}
	l.requirePlace(5, "off", 0)
	l.leave(5)
	l.Advance(time.Second)
	l.requirePlace(5, "off", 0)
}

func TestGraceDoesNotSurviveAStopOfAllNodes(t *testing.T) {
	l := newGraceLab(t, 4, ring.Options{})
	l.leave(3)
	l.Advance(time.Second)
	l.requirePlace(3, "suspect z0 200", 0, 1, 2)
	for i := range 3 {
		l.leave(i)
	}
	for i := range 3 {
		l.Restart(i)
	}
	l.Advance(grace / 4)
	l.requirePlace(1, "alive z1 200", 0, 1, 2)
	l.requirePlace(3, "off", 0, 1, 2)
}

func TestGraceNeedsANodeItself(t *testing.T) {
	node, opts := sim.New(t, sim.Options{Nodes: 1, Seed: 1}).Node(0), ring.Options{Grace: grace}
	_, plain := ring.New(opts, nil)
	_, keeper := ring.NewKeeper(node, func(sim.Member) ring.Member { return ring.Member{} }, opts)
	_, wrapped := ring.Of(t.Context(), struct{ hearsay.AnyNode }{node}, opts)
	_, negative := ring.Of(t.Context(), node, ring.Options{Grace: -1})
	_, long := ring.Of(t.Context(), node, ring.Options{Grace: 24*time.Hour + 1})
	for i, err := range []error{plain, keeper, wrapped, negative, long} {
		if !errors.Is(err, ring.ErrOptions) {
			t.Errorf("case %d: %v", i, err)
		}
	}
	if _, err := ring.Of(t.Context(), hearsay.AnyNode(node), ring.Options{Grace: 24 * time.Hour}); err != nil {
		t.Error(err)
	}
}
