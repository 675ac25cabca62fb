package simulated

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/frontend/observer"
	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/view"
)

// A node of a lab settles after each step, but a real node only after a batch of steps. These tests choose when to settle.

var (
	plain    = placement.Keys{Zone: "zone", Weight: "weight"}
	graceful = placement.Keys{Zone: "zone", Weight: "weight", Grace: time.Minute}
)

// subject is the node that the tests watch from node 0.
const subject = 1

// batches is a cluster with an observer on node 0.
type batches struct {
	*sim.Cluster
	*observer.Observer
	t      *testing.T
	size   int
	events []view.Event // those that are not damped
}

// startBatches starts all nodes but the last. The subject has the zone north and the weight 200.
func startBatches(t *testing.T, size int, watched ...placement.Keys) *batches {
	t.Helper()
	return startSeeded(t, 1, size, watched...)
}

func startSeeded(t *testing.T, seed uint64, size int, watched ...placement.Keys) *batches {
	t.Helper()
	b := &batches{t: t, size: size}
	var err error
	b.Cluster, err = sim.NewCluster(sim.Options{Nodes: size + 1, Seed: testseed.Shift(seed), Observe: func(node int, _ time.Duration, e *core.Event) {
		if node == 0 && b.Observer != nil {
			b.Note(b.now(), e)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	b.Start(0)
	wall := func(at core.Time) time.Time { return sim.Birth().Add(time.Duration(at)) }
	b.Observer = observer.New(observer.Lens{ID: b.ID(0), Machine: b.Machine(0), Guard: new(observer.Guard), Wall: wall}, func(e view.Event) {
		if e.Kind == 0 {
			t.Error("programs get an empty event")
		}
		if !e.Damped {
			b.events = append(b.events, e)
		}
	})
	for _, keys := range watched {
		b.Watch(keys)
	}
	for i := 1; i < size; i++ {
		b.Start(i, 0)
	}
	b.put(subject, "zone", "north")
	b.put(subject, "weight", "200")
	b.follow(10 * time.Second)
	b.events = nil
	return b
}

func (b *batches) now() time.Time { return sim.Birth().Add(b.Clock(0)) }

func (b *batches) put(node int, key, value string) {
	b.t.Helper()
	in := core.Put{Key: key, Value: []byte(value)}
	if b.Step(node, &in); in.Err != nil {
		b.t.Fatal(in.Err)
	}
}

// follow lets time pass, and settles as often as a real node would.
func (b *batches) follow(d time.Duration) {
	for end := b.Now() + d; b.Now() < end; b.Settle(b.now()) {
		b.Run(10 * time.Millisecond)
	}
}

// until lets time pass without settling.
func (b *batches) until(what string, holds func() bool) {
	b.t.Helper()
	if _, ok := b.RunUntil(time.Minute, 100*time.Microsecond, holds); !ok {
		b.t.Fatalf("waited in vain for %s", what)
	}
}

// become cuts the subject off or heals the cut, until node 0 lists the subject in a state. It does not settle.
func (b *batches) become(state member.State) {
	b.t.Helper()
	if state == member.Alive {
		b.Heal()
	} else {
		b.CutBoth([]int{subject}, append(sim.Span(subject+1, b.size), 0))
	}
	if _, ok := b.RunUntil(time.Minute, 10*time.Millisecond, func() bool { return b.StateOf(0, subject) == state }); !ok {
		b.t.Fatalf("the member is not %s", state)
	}
}

func (b *batches) isFlapping() bool {
	v, _ := b.Machine(0).Lookup(b.ID(subject))
	return v.Flapping
}

// flap lets the subject die and return until it counts as flapping. It does not settle.
func (b *batches) flap() {
	b.t.Helper()
	for !b.isFlapping() {
		b.become(member.Dead)
		b.become(member.Alive)
		b.Run(time.Second)
	}
}

// requireEvents settles, and checks the events of a kind since its last call. An event about metadata counts as KEY=VALUE.
func (b *batches) requireEvents(kind view.EventKind, want ...string) {
	b.t.Helper()
	b.Settle(b.now())
	var got []string
	for _, e := range b.events {
		switch {
		case e.Kind != kind:
		case e.Key != "":
			got = append(got, e.Key+"="+string(e.Value))
		default:
			got = append(got, e.Member.Name)
		}
	}
	b.events = nil
	if slices.Sort(got); !slices.Equal(got, want) {
		b.t.Fatalf("at %v, the events %s are %q, want %q", b.Now(), kind, got, want)
	}
}

func (b *batches) requirePlace(keys placement.Keys, node int, want string) {
	b.t.Helper()
	b.Settle(b.now())
	got := "off"
	if v, on := b.Tables()[keys][b.ID(node)]; on && v.Kept == (keys.Grace > 0) {
		got = fmt.Sprint(v.Zone, " ", v.Weight)
	}
	if got != want {
		b.t.Fatalf("at %v, node %d is %q in the table of %v, want %q", b.Now(), node, got, keys, want)
	}
}

func TestAReturnReportsEachVisibleKeyOnce(t *testing.T) {
	b := startBatches(t, 6)
	b.put(subject, wire.DroppedKey, "hidden")
	b.follow(time.Second)
	b.become(member.Dead)
	b.requireEvents(view.MetaSet)
	b.become(member.Alive)
	b.put(subject, "zone", "south")
	b.Run(5 * time.Second)
	b.requireEvents(view.MetaSet, "weight=200", "zone=south")

	b.become(member.Suspect)
	b.become(member.Alive)
	b.requireEvents(view.MetaSet)
}

func TestAMemberThatIsDeadAgainHasNoMetadataRepeated(t *testing.T) {
	b := startBatches(t, 6)
	for _, state := range []member.State{member.Dead, member.Alive, member.Dead} {
		b.become(state)
	}
	b.requireEvents(view.MetaSet)
}

func TestAFlappingMemberHasItsMetadataRepeatedWhenItSettles(t *testing.T) {
	b := startBatches(t, 6)
	b.flap()
	b.requireEvents(view.MetaCurrent)
	for b.isFlapping() {
		b.Run(10 * time.Second)
	}
	b.requireEvents(view.MetaSet, "weight=200", "zone=north")
}

// The events of a flapping member are damped, so the rings need another one.
func TestAFlappingMemberLosesItsGraceWithAnEvent(t *testing.T) {
	b := startBatches(t, 6, graceful)
	b.flap()
	b.requireEvents(view.MetaCurrent, string(b.Name(subject)))
	b.requirePlace(graceful, subject, "off")
}

func TestAMemberThatLeavesKeepsWhatItWroteJustBefore(t *testing.T) {
	for want, write := range map[string]core.Input{
		"north 0":   &core.Put{Key: "weight", Value: []byte("0")},
		"south 200": &core.Put{Key: "zone", Value: []byte("south")},
		"north ":    &core.Delete{Key: "weight"},
	} {
		b := startBatches(t, 3, graceful)
		b.Step(subject, write)
		b.Run(time.Second)
		b.Step(subject, new(core.Leave))
		b.Run(time.Second)
		b.requirePlace(graceful, subject, want)
	}
}

func TestATableFollowsEachChangeOfItsKeys(t *testing.T) {
	b := startBatches(t, 3, plain, graceful)
	b.put(subject, "zone", "south")
	b.Run(time.Second)
	b.requirePlace(plain, subject, "south 200")
	b.Step(subject, &core.Delete{Key: "weight"})
	b.Run(time.Second)
	b.requirePlace(plain, subject, "south ")
	b.Step(subject, new(core.Leave))
	b.Run(time.Second)
	b.requirePlace(plain, subject, "off")
}

func TestARetiredMemberLosesItsGraceForGood(t *testing.T) {
	b := startBatches(t, 6, graceful)
	b.become(member.Dead)
	b.requirePlace(graceful, subject, "north 200")
	b.Step(0, &core.Retire{ID: b.ID(subject)})
	b.requirePlace(graceful, subject, "off")
}

func TestASecondRingDoesNotRenewAGracePeriod(t *testing.T) {
	b := startBatches(t, 6, graceful)
	b.CutBoth([]int{1, 2}, []int{0, 3, 4, 5})
	b.Run(graceful.Grace + 30*time.Second)
	b.requirePlace(graceful, subject, "off")
	b.Watch(graceful)
	b.Step(subject, new(core.Leave))
	b.Run(2 * time.Second)
	b.Kill(subject)
	b.Heal()
	b.until("the goodbye", func() bool { return b.StateOf(0, subject) == member.Left })
	b.requirePlace(graceful, subject, "off")
}

func TestEachGracePeriodEndsAtADeadlineWithOneEvent(t *testing.T) {
	for _, order := range [][]int{{1, 2}, {2, 1}} {
		b := startBatches(t, 4, graceful)
		b.Start(b.size, 0)
		for _, i := range order {
			b.Step(i, new(core.Leave))
			b.follow(10 * time.Second)
		}
		b.requireEvents(view.MetaCurrent)
		for _, i := range order {
			v, _ := b.Machine(0).Lookup(b.ID(i))
			left := time.Duration(v.Since) + graceful.Grace - b.Clock(0)
			if deadline := b.Deadline().Sub(b.now()); deadline != left {
				t.Fatalf("the deadline is in %v, want %v", deadline, left)
			}
			b.Run(left)
			b.requireEvents(view.MetaCurrent, string(b.Name(i)))
		}
	}
}

func TestANewRingCausesNoEvents(t *testing.T) {
	b := startBatches(t, 3)
	b.Step(subject, new(core.Leave))
	b.follow(time.Second)
	b.Watch(graceful)
	b.requireEvents(view.MetaCurrent)
}

func TestTheEarlierWeightOfARestartedMemberEndsAtADeadline(t *testing.T) {
	b := startBatches(t, 3, plain)
	b.Kill(subject)
	b.Start(subject, 0)
	b.follow(500 * time.Millisecond)
	b.requirePlace(plain, subject, "north 200")
	left := b.Deadline().Sub(b.now())
	if left <= 0 || left > time.Second {
		t.Fatalf("the deadline is in %v", left)
	}
	b.Run(left)
	b.requireEvents(view.MetaCurrent, string(b.Name(subject)))
	b.requirePlace(plain, subject, " ")
}

// startUnheard starts a node whose metadata does not fit into a datagram. Node 0 gets its record, and then nothing more.
func (b *batches) startUnheard(node int, key, value string) {
	b.t.Helper()
	b.Start(node)
	b.put(node, "certificate", string(make([]byte, 2000)))
	b.put(node, key, value)
	b.Step(node, &core.Join{Addrs: []netip.AddrPort{b.Addr(2)}})
	b.until("the announcement", func() bool { return b.Machine(0).MetaPending(b.ID(node)) })
	b.Cut(sim.Span(1, b.size+1), []int{0})
}

func TestANewMemberIsPlacedOnlyWhenItsMetadataHasArrived(t *testing.T) {
	b := startBatches(t, 4, plain)
	newcomer := b.size
	b.startUnheard(newcomer, "role", "worker")
	b.follow(100 * time.Millisecond)
	b.requirePlace(plain, newcomer, "off")
	b.requireEvents(view.MetaCurrent)
	b.Heal()
	b.until("the metadata", func() bool { return !b.Machine(0).MetaPending(b.ID(newcomer)) })
	b.requirePlace(plain, newcomer, " ")
	b.requireEvents(view.MetaCurrent, string(b.Name(newcomer))) // no key of the rings has an event
}

func TestAMemberWhoseMetadataIsOverdueIsNotPlaced(t *testing.T) {
	for seed := range uint64(40) { // in half of the runs, node 0 suspects the member before the announcement expires
		b := startSeeded(t, seed+1, 4, plain, graceful)
		newcomer := b.size
		b.startUnheard(newcomer, "weight", "0")
		for b.Machine(0).MetaPending(b.ID(newcomer)) {
			b.follow(100 * time.Millisecond)
		}
		if b.Machine(0).MetaOverdue(b.ID(newcomer)) {
			b.requirePlace(plain, newcomer, "off")
			b.requirePlace(graceful, newcomer, "off")
			return
		}
	}
	t.Error("the metadata was never overdue")
}

func TestARestartedMemberKeepsItsPlaceUntilItsMetadataHasArrived(t *testing.T) {
	b := startBatches(t, 4, plain)
	b.Kill(subject)
	b.startUnheard(subject, "weight", "300")
	b.follow(1100 * time.Millisecond) // longer than a member without an announcement keeps its place
	b.requirePlace(plain, subject, "north 200")
	b.requireEvents(view.MetaCurrent)
	b.Heal()
	b.until("the metadata", func() bool { return !b.Machine(0).MetaPending(b.ID(subject)) })
	b.requirePlace(plain, subject, " 300")
	b.requireEvents(view.MetaCurrent) // MetaSet has told the rings
}

func TestAMemberThatHasNotRestartedLosesADeletedWeightAtOnce(t *testing.T) {
	b := startBatches(t, 6, plain)
	b.become(member.Dead)
	b.become(member.Alive)
	b.Settle(b.now())
	b.Step(subject, &core.Delete{Key: "weight"})
	b.until("the deletion", func() bool { _, has := b.Machine(0).Meta(b.ID(subject), "weight"); return !has })
	b.requirePlace(plain, subject, "north ")
}

func TestAPartitionIsSuspectedBeforeTheFirstDeath(t *testing.T) {
	b := startBatches(t, 3)
	b.CutBoth([]int{0}, []int{1, 2})
	isVerdict := func(e view.Event) bool { return e.Kind == view.PartitionSuspected || e.Kind == view.Died }
	b.follow(time.Minute)
	if i := slices.IndexFunc(b.events, isVerdict); i < 0 || b.events[i].Kind == view.Died {
		t.Error("no suspicion precedes the deaths")
	}
}

func TestAMemberThatIsFirstSeenAfterItsGoodbyeGetsItsGrace(t *testing.T) {
	b := startBatches(t, 4, graceful)
	newcomer := b.size
	b.CutBoth([]int{0}, sim.Span(1, b.size+1))
	b.Start(newcomer, 2)
	b.Run(100 * time.Millisecond)
	b.Step(newcomer, new(core.Leave))
	b.Run(100 * time.Millisecond)
	b.Kill(newcomer)
	b.Heal()
	for b.StateOf(0, newcomer) != member.Left {
		b.Settle(b.now())
		b.Run(time.Millisecond)
	}
	b.requirePlace(graceful, newcomer, " ")
}

func TestAMissingMemberThatRestartsKeepsItsWeightForAMoment(t *testing.T) {
	for _, state := range []member.State{member.Suspect, member.Dead} {
		b := startBatches(t, 6, plain)
		b.become(state)
		b.Kill(subject)
		b.Start(subject, 0)
		b.become(member.Alive)
		b.requirePlace(plain, subject, "north 200")
	}
}

func TestAMemberThatReturnsAfterAGoodbyeIsPlacedWithoutDelay(t *testing.T) {
	b := startBatches(t, 3, plain)
	b.Step(subject, new(core.Leave))
	b.follow(time.Second)
	b.Kill(subject)
	b.Start(subject, 0)
	b.put(subject, "weight", "300")
	b.follow(500 * time.Millisecond)
	b.requirePlace(plain, subject, " 300")
}

func TestARestartedMemberKeepsItsPlaceIfItsMetadataIsAnnouncedAfterItsRecord(t *testing.T) {
	b := startBatches(t, 4, plain)
	b.Kill(subject)
	b.Start(subject, 2)
	b.follow(500 * time.Millisecond)
	b.put(subject, "certificate", string(make([]byte, 2000)))
	b.until("the announcement", func() bool { return b.Machine(0).MetaPending(b.ID(subject)) })
	b.Cut(sim.Span(1, b.size), []int{0})
	b.follow(2 * time.Second)
	b.requirePlace(plain, subject, "north 200")
}
