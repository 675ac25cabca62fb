package sim_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/view"
)

// saveRequests counts the requests to save by their receivers, and loses some of them and of their answers.
type saveRequests struct {
	to   map[int]int
	lose map[wire.Type]int
}

func (s *saveRequests) Meddle(_, to int, p *core.Packet) (fate sim.Fate) {
	for t := range wire.Messages(p.Payload) {
		if t == wire.TypeSave {
			s.to[to]++
		}
		if s.lose[t] > 0 {
			s.lose[t]--
			fate.Lost = true
		}
	}
	return fate
}

func (s *saveRequests) total() (count int) {
	for _, n := range s.to {
		count += n
	}
	return count
}

// holder returns one of the members that were asked.
func (s *saveRequests) holder() (node int) {
	for to := range s.to {
		node = max(node, to)
	}
	return node
}

func labWithCopies(t *testing.T, nodes int, disks bool) (*sim.Lab, *saveRequests) {
	requests := &saveRequests{to: make(map[int]int)}
	lab := sim.New(t, sim.Options{Nodes: nodes, KeepDisk: disks, Meddle: requests})
	lab.Advance(10 * time.Second)
	return lab, requests
}

// replicate writes at node 0 and waits for copies. It returns on how many disks the write is then.
func replicate(t *testing.T, lab *sim.Lab, members int) (disks int, err error) {
	n := lab.Node(0)
	dot, err := n.Facts("").On(sim.Terms{NoSync: true}).Put(t.Context(), "key", fmt.Sprint(lab.Now()))
	must(t, err)
	err = n.WaitReplicated(t.Context(), dot, members)
	return n.Saved(dot), err
}

func requireDisks(t *testing.T, lab *sim.Lab, members, want int) {
	t.Helper()
	if disks, err := replicate(t, lab, members); err != nil || disks != want {
		t.Fatalf("%d copies: on %d disks, want %d: %v", members, disks, want, err)
	}
}

func TestOnlyAsManyMembersSaveAsCopiesNeed(t *testing.T) {
	t.Parallel()
	lab, requests := labWithCopies(t, 10, true)
	must(t, done(lab.Node(0).Facts("").Put(t.Context(), "default", "x")))
	_, err := lab.Node(0).Facts("").Confirm(t.Context())
	must(t, err)
	requireDisks(t, lab, 1, 1)
	if len(requests.to) > 0 {
		t.Fatalf("writes that need no other disk have asked %v", requests.to)
	}
	for range 20 {
		requireDisks(t, lab, 3, 3)
	}
	if len(requests.to) != 2 || requests.total() != 40 {
		t.Errorf("20 writes with three copies have asked %v", requests.to)
	}
	requireDisks(t, lab, 0, 10)
}

func TestAnotherMemberStandsInForADiskThatHangs(t *testing.T) {
	t.Parallel()
	lab, requests := labWithCopies(t, 5, true)
	requireDisks(t, lab, 2, 2)
	hung := requests.holder()
	lab.HangDisk(hung)
	requireDisks(t, lab, 2, 2)
	asked := requests.to[hung]
	for range 10 {
		requireDisks(t, lab, 2, 2)
	}
	if requests.to[hung] > asked+1 { // one repeat may fall into that time
		t.Errorf("later writes have asked it %d times", requests.to[hung]-asked)
	}
}

func TestAWaitFailsIfItNeedsADiskThatHangs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ hung, members int }{{2, 0}, {2, 3}, {0, 1}, {0, 2}} {
		lab, _ := labWithCopies(t, 3, true)
		lab.HangDisk(c.hung)
		if disks, err := replicate(t, lab, c.members); !errors.Is(err, view.ErrUnsaved) || disks > 2 {
			t.Errorf("%+v: on %d disks: %v", c, disks, err)
		}
		lab.ResumeDisk(c.hung)
		lab.Advance(2 * time.Second)
		requireDisks(t, lab, 3, 3)
	}
}

func TestLostRequestsAndAnswersAreRepeatedFromTheBudget(t *testing.T) {
	t.Parallel()
	lab, requests := labWithCopies(t, 3, true)
	spent := func() uint64 { return lab.MachineOf(0).Congestion(core.Time(lab.Now())).Spent }
	before := spent()
	requests.lose = map[wire.Type]int{wire.TypeSave: 3, wire.TypeSaved: 3}
	requireDisks(t, lab, 3, 3)
	if repeats := uint64(requests.total() - 2); repeats != 6 || spent()-before < repeats {
		t.Errorf("%d repeats, and %d packets were paid", repeats, spent()-before)
	}
}

func TestMembersWithoutDisksAreAskedOnce(t *testing.T) {
	t.Parallel()
	lab, requests := labWithCopies(t, 5, false)
	for _, members := range []int{2, 3, 0, 0, 4} {
		if disks, err := replicate(t, lab, members); disks != 0 || errors.Is(err, view.ErrUnsaved) != (members > 0) {
			t.Errorf("%d copies: on %d disks: %v", members, disks, err)
		}
		lab.Advance(time.Second)
	}
	if requests.total() != 4 {
		t.Errorf("the members were asked %v", requests.to)
	}
}

func TestADiskCountsOnlyUntilItsMemberRestarts(t *testing.T) {
	t.Parallel()
	lab, _ := labWithCopies(t, 3, true)
	n := lab.Node(0)
	dot, err := n.Facts("").Put(t.Context(), "key", "x")
	must(t, errors.Join(err, n.WaitReplicated(t.Context(), dot, 3)))
	lab.Kill(2)
	lab.WipeDisk(2)
	lab.Start(2, 0)
	lab.Advance(5 * time.Second)
	if disks := n.Saved(dot); disks != 2 {
		t.Errorf("on %d disks after the loss of one of three", disks)
	}
	if err := n.WaitReplicated(t.Context(), dot, 3); err != nil || n.Saved(dot) != 3 {
		t.Errorf("on %d disks after another wait: %v", n.Saved(dot), err)
	}
}

func TestAnAbandonedWaitSendsNothingMore(t *testing.T) {
	t.Parallel()
	lab, requests := labWithCopies(t, 3, true)
	requests.lose = map[wire.Type]int{wire.TypeSaved: 1000}
	if _, err := replicate(t, lab, 3); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatal(err)
	}
	before := requests.total()
	lab.Advance(time.Minute)
	if requests.total() != before {
		t.Errorf("%d more requests", requests.total()-before)
	}
}

// In a large cluster a writer's broadcasts go directly to few members, so they do not test the paths to the others.
func TestRequestsToSaveGoAroundBlockedUDP(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, link := range [][2]int{{0, 1}, {1, 0}, {0, 2}, {2, 0}} {
		lab, _ := labWithCopies(t, 60, true)
		lab.SetLinkFault(link[:1], link[1:], sim.LinkFault{NoUDP: true})
		n := lab.Node(0)
		dot, err := n.Facts("").Put(t.Context(), "key", "x")
		must(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		lab.After(3*time.Second, cancel) // the writer probes each member only once a minute
		if err := n.WaitReplicated(ctx, dot, 0); err != nil {
			t.Errorf("no UDP from %d to %d: on %d disks: %v", link[0], link[1], n.Saved(dot), err)
		}
	}
}

func TestOneCopyDoesNotWaitForTheNetwork(t *testing.T) {
	t.Parallel()
	lab, _ := labWithCopies(t, 3, true)
	lab.Pause(1)
	lab.Pause(2)
	var first time.Duration
	for i := range 50 { // later ones wait for their batch
		began := lab.Now()
		requireDisks(t, lab, 1, 1)
		took := lab.Now() - began
		first = cmp.Or(first, took)
		if took != first {
			t.Fatalf("write %d took %v, and the first one %v", i, took, first)
		}
	}
}

func TestAMemberThatIsReachedOnlyThroughOthersConfirmsItsDisk(t *testing.T) {
	t.Parallel()
	writer, holder := []int{0}, []int{4}
	for name, block := range map[string]func(*sim.Lab){
		"both ways":     func(lab *sim.Lab) { lab.Cut(writer, holder) },
		"to the holder": func(lab *sim.Lab) { lab.CutOneWay(writer, holder) },
		"to the writer": func(lab *sim.Lab) { lab.CutOneWay(holder, writer) },
		"NAT":           func(lab *sim.Lab) { lab.SetLinkFault([]int{0, 1, 2, 3}, holder, sim.LinkFault{NAT: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			lab, _ := labWithCopies(t, 5, true)
			block(lab)
			within := 2 * time.Second // the first write finds the fault
			for _, pause := range []time.Duration{0, time.Second, time.Minute, 0, 0} {
				lab.Advance(pause)
				began := lab.Now()
				requireDisks(t, lab, 0, 5)
				if took := lab.Now() - began; took > within {
					t.Errorf("a write at %v took %v", began, took)
				}
				within = 100 * time.Millisecond
			}
		})
	}
}
