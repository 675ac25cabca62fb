package replication_test

import (
	"cmp"
	"flag"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

var (
	schedules = flag.Uint64("schedules", 0, "how many schedules TestSchedules plays, in place of a few thousand")
	firstSeed = flag.Uint64("first-seed", 1, "the random seed of the first schedule")
)

// TestSchedules takes a shard through random faults, with its messages and syncs in a random order, while the oracle checks each step.
// One seed fixes all of that. A failure prints the end of its trace, and this prints all of it:
//
//	go test ./shard/internal/replication -run Schedules -v -schedules 1 -first-seed SEED
func TestSchedules(t *testing.T) {
	count := cmp.Or(*schedules, testsize.Pick[uint64](200, 2000, 10_000))
	first := testseed.Shift(*firstSeed)
	var next, acknowledged, failures atomic.Uint64
	var playing sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		playing.Go(func() {
			for n := next.Add(1); n <= count && failures.Load() < failuresMax; n = next.Add(1) {
				seed := first + n - 1
				w := play(seed, nil)
				acknowledged.Add(uint64(len(slices.DeleteFunc(w.changes, func(c *change) bool { return !c.isAcknowledged }))))
				if w.failure != "" {
					failures.Add(1)
					lines := strings.Split(traceOf(seed), "\n")
					t.Errorf("seed %d: %s\n%s", seed, w.failure, strings.Join(lines[max(0, len(lines)-30):], "\n"))
				}
			}
		})
	}
	playing.Wait()
	if count == 1 {
		t.Log("\n" + traceOf(first))
	}
	t.Logf("%d writes were acknowledged in %d schedules", acknowledged.Load(), count)
	if count >= 100 && acknowledged.Load() < 4*count && !t.Failed() {
		t.Error("the schedules hardly write")
	}
}

func TestOneSeedAlwaysGivesTheSameTrace(t *testing.T) {
	for n := range uint64(50) {
		seed := testseed.Shift(n)
		if traceOf(seed) != traceOf(seed) { //nolint:staticcheck // that is the point
			t.Errorf("seed %d gives two traces", seed)
		}
	}
}

func traceOf(seed uint64) string {
	var trace strings.Builder
	play(seed, &trace)
	return trace.String()
}

const (
	failuresMax     = 3
	stepsWithFaults = 600
	// stepsToSettle is far more than any schedule needs, unless it never settles.
	stepsToSettle = 20_000
)

// schedule draws the calls and the faults of a world.
type schedule struct {
	*world
	// isWild is set if anything may fail at any time. Otherwise no running member is suspected, and a member crashes only when the map
	// has settled, or when all lose power.
	isWild                  bool
	hasDisks, hasDiskFaults bool
	values                  int
}

// play plays the schedule of a seed. The map begins without faults, and ends with all of them mended.
func play(seed uint64, trace io.Writer) *world {
	random := rand.New(rand.NewPCG(seed, 0))
	w := &world{random: random, trace: trace, copies: 2 + random.IntN(2)}
	w.observed, w.isLinearizable, w.isOrderly = map[string]*change{}, true, true
	s := &schedule{world: w, isWild: w.oneIn(2), hasDisks: !w.oneIn(3)}
	s.hasDiskFaults = s.hasDisks && w.oneIn(2)
	zones := 1 + random.IntN(3)
	for _, letter := range random.Perm(machinesMax)[:2+random.IntN(machinesMax-1)] { // the names decide who is the primary
		w.addMachine(string(rune('a'+letter)), strconv.Itoa(letter%zones), s.hasDisks).skew = random.Uint64N(2 * stepsWithFaults)
	}
	w.log("%d machines in %d zones, %d copies; disks: %t, wild: %t", len(w.machines), zones, w.copies, s.hasDisks, s.isWild)
	for _, m := range w.machines[:1+random.IntN(len(w.machines))] {
		w.start(m)
	}
	w.settle()
	for w.observed[idleKey] == nil && w.failure == "" {
		w.running()[0].call(message.Put, idleKey, s.nextValue())
		w.settle()
	}

	w.isLinearizable, w.isOrderly = !s.isWild, !s.isWild
	w.loss = []int{0, 0, 100, 20}[random.IntN(4)]
	calmness := []int{15, 40, 100}[random.IntN(3)]
	for i := 0; i < stepsWithFaults && w.failure == ""; i++ {
		switch {
		case w.oneIn(calmness):
			s.drawFault()
		case w.oneIn(16), !w.step() && w.oneIn(4):
			s.drawCall()
		}
		w.checkStep()
	}

	s.mend()
	if w.failure == "" {
		w.checkEnd()
	}
	return w
}

// settle lets all events happen.
func (w *world) settle() {
	for range stepsToSettle {
		if w.failure != "" || !w.step() {
			return
		}
	}
	w.fail("the map does not settle")
}

func (s *schedule) nextValue() string {
	s.values++
	return strconv.Itoa(s.values)
}

func (s *schedule) drawCall() {
	n := s.machines[s.random.IntN(len(s.machines))].run
	if n == nil || n.status.Phase == place.Gone {
		return
	}
	key := []string{"x", "y"}[s.random.IntN(2)]
	switch draw := s.random.IntN(10); {
	case draw < 5:
		n.call(message.Put, key, s.nextValue())
	case draw < 7:
		n.call(message.Delete, key, "")
	case draw < 9:
		n.call(message.Get, key, "")
	default:
		n.call(message.Get, idleKey, "")
	}
}

// drawFault does something to a random machine, if the kind of the schedule allows that now.
func (s *schedule) drawFault() {
	m := s.machines[s.random.IntN(len(s.machines))]
	n := m.run
	isSettled := s.isSettled()
	if isSettled {
		s.isAloneUnnoticed = false
	}
	switch draw := s.random.IntN(20); {
	case draw < 2:
		s.stall(m)
	case draw < 4 && s.hasDiskFaults:
		s.setFailed(m, !m.disk.hasFailed)
	case draw < 7 && s.isWild:
		s.drawPartition()
	case n == nil && draw < 9 && s.isWild && s.hasDisks:
		s.replaceDisk(m)
	case n == nil:
		s.start(m)
	case draw < 10:
		s.drawMinorFault(n)
	case draw < 14:
		s.drawStop(n)
	case draw < 18:
		if s.isWild || isSettled {
			s.drawCrash(n)
		}
	case !s.hasDisks:
	case draw < 19:
		s.cutPower()
	default:
		for _, n := range s.running() {
			s.drawStop(n)
		}
	}
}

// stall holds the messages of a machine or the syncs of its disk back, until the next such draw.
func (s *schedule) stall(m *machine) {
	switch {
	case s.stalled != nil:
		s.stalled = nil
	case m.disk != nil && s.oneIn(2):
		s.stalled = m.disk
	default:
		s.stalled = m
	}
}

func (s *schedule) setFailed(m *machine, hasFailed bool) {
	s.log("%v: disk has failed: %t", m, hasFailed)
	m.disk.hasFailed = hasFailed
	if m.run != nil {
		m.run.log.syncLater()
		m.run.wake()
	}
}

func (s *schedule) drawPartition() {
	isSplit := slices.ContainsFunc(s.machines, func(m *machine) bool { return m.side != 0 })
	if isSplit {
		s.log("the partition heals")
		s.heal()
		return
	}
	s.partition(func(m *machine) int {
		side := s.random.IntN(2)
		s.log("%v: is on side %d", m, side)
		return side
	})
}

// replaceDisk gives a machine that is down an empty disk. The operator may retire the old one.
func (s *schedule) replaceDisk(m *machine) {
	s.log("%v: gets a new disk", m)
	if s.oneIn(2) {
		s.retired = append(s.retired, m.disk.id)
		for _, n := range s.running() {
			n.wake()
		}
	}
	m.disk = newDisk(s.world, m)
	s.noteFault()
}

// drawMinorFault pauses a member, has it suspect another, or fills its memory or its disk.
func (s *schedule) drawMinorFault(n *node) {
	o := &n.others[s.random.IntN(len(n.others))]
	switch {
	case s.hasDiskFaults && s.oneIn(2):
		s.setShort(n, !n.status.Short)
	case !s.isWild, s.oneIn(3):
		n.shard.StepDown() // as after a pause of its process
	case s.oneIn(2):
		s.setFull(n, !n.status.Full)
	case o.presence == reachable:
		n.judge(o, suspected)
	}
}

func (s *schedule) setShort(n *node, isShort bool) {
	s.log("%v: disk is short: %t", n, isShort)
	n.status.Short, n.hasLackedRoom = isShort, true
	n.amend()
}

func (s *schedule) setFull(n *node, isFull bool) {
	s.log("%v: is full: %t", n, isFull)
	n.status.Full, n.hasLackedRoom = isFull, true
	n.amend()
}

// drawStop begins a graceful stop. Unless the schedule is wild, a map in memory keeps a member that serves.
func (s *schedule) drawStop(n *node) {
	staysUp := slices.ContainsFunc(s.running(), func(other *node) bool { return other != n && other.status.Phase == place.Serving })
	if !n.isClosing() && (s.isWild || s.hasDisks || staysUp) {
		n.close(!s.oneIn(3))
	}
}

// isSettled reports whether the map has settled, and has a second copy.
func (s *schedule) isSettled() bool {
	running := s.running()
	for _, n := range running {
		knowsAll := len(n.view.Statuses) == len(running) && len(n.view.Absent) == 0
		for _, peer := range running {
			knowsAll = knowsAll && n.view.Statuses[peer.status.Run].Revision == peer.status.Revision
		}
		if !knowsAll || n.status.Phase != place.Serving || !n.shard.IsSettled() {
			return false
		}
	}
	return len(running) > 1
}

// drawCrash crashes a member. If three or more run with disks, a second may crash with it, after a write that a third has missed.
func (s *schedule) drawCrash(n *node) {
	others := slices.DeleteFunc(s.running(), func(other *node) bool { return other == n })
	if !s.hasDisks || len(others) < 2 || s.oneIn(2) {
		n.crash()
		return
	}
	s.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	s.lagging = others[1]
	n.call(message.Put, "x", s.nextValue())
	for range s.random.IntN(60) {
		s.step()
	}
	s.lagging, s.isLinearizable = nil, false
	if len(others) == 2 { // the survivor is alone, and the two cannot save that
		s.isAloneUnnoticed, s.hasEndedUnsaved = true, true
	}
	for _, victim := range []*node{n, others[0]} {
		if victim.isRunning() {
			victim.crash()
		}
	}
}

func (s *schedule) cutPower() {
	s.isLinearizable = false
	s.isOrderly = s.isOrderly && !s.isAloneUnnoticed
	for _, n := range s.running() {
		n.crash()
	}
}

// mend ends all faults, and lets the map settle with all its members.
func (s *schedule) mend() {
	s.log("all faults end")
	s.stalled, s.loss = nil, 0
	s.heal()
	for _, m := range s.machines {
		if m.disk != nil && m.disk.hasFailed {
			s.setFailed(m, false)
		}
		if m.run != nil && m.run.status.Short {
			s.setShort(m.run, false)
		}
		if m.run != nil && m.run.status.Full {
			s.setFull(m.run, false)
		}
	}
	s.settle() // so that the members which are stopping are gone
	for _, m := range s.machines {
		if m.run == nil {
			s.start(m)
		}
	}
	s.settle()
}
