package check

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// Invariant names a rule that always holds.
type Invariant uint8

// The invariants, see the package comment.
const (
	M1 Invariant = iota
	M2
	M3
	M4
	M5
	F1
	F2
	F3
	X1
	X5
	invariants
)

// The invariants of facts, see [Facts], of messages, see [Messages], and those
// that a runner checks. The swarm reports guarantees in place of L1, L3 and L5.
const (
	C1 Invariant = invariants + iota
	C3
	C4
	C8
	E2
	B1
	B2
	B3
	B4
	B5
	B6
	E5
	X4
	L1
	L2
	L3
	L4
	L5
	L6
	L7
	// The invariants of shared facts, see [SharedFacts] and the package comment.
	S1
	S2
	S3
	S4
	S5
	S6
	S7
	S8
	S9
	S10
	S11
	S12
	S13
	S14
	S15
	S17 // S16 is about builds
	// Hash: two runs of one schedule have one trace hash.
	Hash
	Count // of all invariants
)

// The invariants of the catalogue of services, see package internal/sim/offers. They come after Count, which sets the
// size of exported arrays, so their checks are not counted.
const (
	D1 Invariant = Count + 1 + iota
	D2
	D3
	D4
	D5
	D6
)

// The former invariants of ages and paths. Guarantees 3 and 6 have replaced them, so nothing reports them.
const (
	A1 Invariant = D6 + 1 + iota
	A2
	A3
	A4
	A5
	A6
)

// Guarantee returns the invariant that stands for one of the guarantees of docs/guarantees.md, G1 to G11.
func Guarantee(number int) Invariant { return A6 + Invariant(number) }

var invariantNames = [...]string{
	A1: "A1", A2: "A2", A3: "A3", A4: "A4", A5: "A5", A6: "A6",
	D1: "D1", D2: "D2", D3: "D3", D4: "D4", D5: "D5", D6: "D6",
	M1: "M1", M2: "M2", M3: "M3", M4: "M4", M5: "M5", F1: "F1", F2: "F2", F3: "F3", X1: "X1", X5: "X5",
	C1: "C1", C3: "C3", C4: "C4", C8: "C8", E2: "E2", E5: "E5", X4: "X4",
	B1: "B1", B2: "B2", B3: "B3", B4: "B4", B5: "B5", B6: "B6",
	L1: "L1", L2: "L2", L3: "L3", L4: "L4", L5: "L5", L6: "L6", L7: "L7", Hash: "HASH",
	S1: "S1", S2: "S2", S3: "S3", S4: "S4", S5: "S5", S6: "S6", S7: "S7", S8: "S8", S9: "S9", S10: "S10",
	S11: "S11", S12: "S12", S13: "S13", S14: "S14", S15: "S15", S17: "S17",
}

// String returns the name of the invariant.
func (i Invariant) String() string {
	if i > A6 {
		return fmt.Sprintf("G%d", i-A6)
	}
	return invariantNames[i]
}

// All returns every invariant of a [Checker], in order.
func All() []Invariant {
	return []Invariant{M1, M2, M3, M4, M5, F1, F2, F3, X1, X5}
}

// Violation is an invariant that did not hold.
type Violation struct {
	Invariant Invariant
	Seed      uint64
	Time      time.Duration
	Node      int // from 0
	What      string
}

// Error names the node as people do, from 1.
func (v *Violation) Error() string {
	return fmt.Sprintf("invariant %v violated: seed %d, time %.6f s, node %d: %s", v.Invariant, v.Seed, v.Time.Seconds(), v.Node+1, v.What)
}

// life is one (epoch, incarnation).
type life struct {
	epoch       member.Epoch
	incarnation member.Incarnation
}

func lifeOf(c member.Claim) life { return life{c.Epoch, c.Incarnation} }

// String returns the life as "3.7".
func (l life) String() string { return fmt.Sprintf("%d.%d", l.epoch, l.incarnation) }

func (l life) before(other life) bool {
	return l.epoch < other.epoch || l.epoch == other.epoch && l.incarnation < other.incarnation
}

// belief is the state of one node in the view of another, according to the observer's events. The
// state is 0 if no event has mentioned the node, or if it was forgotten.
type belief struct {
	claim member.Claim
	since time.Duration // when a suspicion began
}

// subject holds the true history of a node.
type subject struct {
	lives   []life // the last one of each epoch, ascending
	current life   // as last seen
	// rolledBack: the next life may be an earlier one.
	rolledBack bool
	// reused: two processes of the node had the same epoch, so that it does not identify one of
	// them.
	reused bool
	// firewalled: streams to it have been refused while it may have run.
	firewalled bool
}

// begin records a life, unless a later one of the same epoch is known.
func (s *subject) begin(l life) {
	i, found := slices.BinarySearchFunc(s.lives, l, func(a, b life) int { return cmp.Compare(a.epoch, b.epoch) })
	switch {
	case !found:
		s.lives = slices.Insert(s.lives, i, l)
	case s.lives[i].before(l):
		s.lives[i] = l
	}
}

// epochs has the highest epoch of a node, and the first and last that it may have used twice, after a rollback.
type epochs struct{ highest, first, last member.Epoch }

// begin notes a start, and reports whether its epoch may have been used before.
func (e *epochs) begin(epoch member.Epoch) (again bool) {
	if again = epoch <= e.highest; again {
		e.first, e.last = min(cmp.Or(e.first, epoch), epoch), e.highest
	}
	e.highest = max(e.highest, epoch)
	return again
}

func (e *epochs) reused(epoch member.Epoch) bool {
	return e.last > 0 && epoch >= e.first && epoch <= e.last
}

// Checker watches one cluster. Not for concurrent use.
type Checker struct {
	cluster  *sim.Cluster
	seed     uint64
	minimum  time.Duration // of a suspicion
	sunny    bool
	subjects []subject
	beliefs  [][]belief // [node][subject], nil while the node never ran
	counts   [Count]uint64
	instant  []instant
	failed   *Violation
	datagram int    // the largest allowed datagram, in bytes
	members  int    // the most members allowed in a table
	warped   []bool // nodes whose clock is not that of the cluster

	isRetiring bool // the event that is being checked is part of a retirement, which an operator has ordered at this or another node
}

// instant counts what a node did at one time.
type instant struct {
	at    time.Duration
	steps int
}

// instantMax is the bound of X5. A thousand joins that arrive at once need a fiftieth of it.
const instantMax = 50_000

// New returns a checker. [Checker.Attach] must give it a cluster.
func New(seed uint64, timing core.Timing) *Checker {
	return &Checker{
		seed: seed, sunny: true,
		minimum:  timing.Suspicion / 2,
		datagram: wire.PayloadMax, members: math.MaxInt,
	}
}

// Limit sets the bounds that M5 checks. 0 stands for the default: that of the core for payloads,
// and none for members.
func (c *Checker) Limit(payloadMax, membersMax int) {
	if payloadMax > 0 {
		c.datagram = payloadMax
	}
	if membersMax > 0 {
		c.members = membersMax
	}
}

// Warped notes that the clock of a node differs from that of the cluster. Then the checker cannot
// tell how long the node suspects a member.
func (c *Checker) Warped(node int) { c.warped[node] = true }

// RolledBack says that a node that is down will start in an epoch in which it
// has been before.
func (c *Checker) RolledBack(node int) {
	c.subjects[node].rolledBack, c.subjects[node].reused = true, true
}

// Firewalled notes that a firewall refuses streams to a node. Others may then take the node for crashed.
func (c *Checker) Firewalled(node int) { c.subjects[node].firewalled = true }

// MayRefuse reports whether streams to a node in some epoch may have been refused, which others take as
// proof of a crash.
func (c *Checker) MayRefuse(node int, epoch member.Epoch) bool {
	return c.subjects[node].firewalled || c.cluster.Network().Refuse && c.ended(node, epoch)
}

// Attach sets the cluster to check. Call it before any node runs.
func (c *Checker) Attach(cluster *sim.Cluster) {
	c.cluster = cluster
	c.subjects = make([]subject, cluster.Len())
	c.beliefs = make([][]belief, cluster.Len())
	c.instant = make([]instant, cluster.Len())
	c.warped = make([]bool, cluster.Len())
}

// Faulty notes that the network or a node has a fault from now on, so that suspicions may be right.
func (c *Checker) Faulty() { c.sunny = false }

// Violation returns the first violation, nil if there was none.
func (c *Checker) Violation() *Violation { return c.failed }

// Noted counts a check of an invariant that a runner makes itself.
func (c *Checker) Noted(i Invariant) { c.counts[i]++ }

// Fail records that an invariant which a runner checks does not hold.
func (c *Checker) Fail(i Invariant, node int, format string, args ...any) {
	c.fail(i, node, c.cluster.Now(), format, args...)
}

// Checks returns how often an invariant was checked.
func (c *Checker) Checks(i Invariant) uint64 { return c.counts[i] }

// Panicked records that a step panicked.
func (c *Checker) Panicked(node int, now time.Duration, value any) {
	c.fail(X1, node, now, "panic: %v", value)
}

func (c *Checker) fail(i Invariant, node int, now time.Duration, format string, args ...any) {
	if c.failed == nil {
		c.failed = &Violation{Invariant: i, Seed: c.seed, Time: now, Node: node, What: fmt.Sprintf(format, args...)}
	}
}

// Started implements [sim.Watcher].
func (c *Checker) Started(node int, now time.Duration, _ member.Epoch) {
	c.sighted(node, now)
	c.beliefs[node] = make([]belief, len(c.beliefs))
}

// Stopping implements [sim.Watcher].
func (c *Checker) Stopping(node int, now time.Duration) { c.sighted(node, now) }

// sighted records the epoch and incarnation of a running node.
func (c *Checker) sighted(node int, now time.Duration) {
	s := &c.subjects[node]
	own := lifeOf(c.cluster.Machine(node).Member(0).Claim)
	c.counts[M1]++
	if own.before(s.current) && !s.rolledBack {
		c.fail(M1, node, now, "its own life went back from %v to %v", s.current, own)
	}
	s.current, s.rolledBack = own, false
	s.begin(own)
}

// began reports whether a node has ever had this epoch and incarnation.
func (c *Checker) began(node int, l life, now time.Duration) bool {
	s := &c.subjects[node]
	if s.current.before(l) && c.cluster.Machine(node) != nil {
		c.sighted(node, now)
	}
	return slices.ContainsFunc(s.lives, func(last life) bool { return last.epoch == l.epoch && !last.before(l) })
}

// Stepped implements [sim.Watcher].
func (c *Checker) Stepped(node int, now time.Duration, out *core.Output) {
	at := &c.instant[node]
	if at.at != now {
		at.at, at.steps = now, 0
	}
	at.steps += 1 + len(out.Events)
	c.counts[X1]++
	c.counts[X5]++
	if c.sunny {
		c.counts[F2]++
	}
	if at.steps > instantMax {
		c.fail(X5, node, now, "%d steps and events at one instant", at.steps)
	}
	for i := range out.Packets {
		c.checkSize(node, now, &out.Packets[i])
	}
	told := false
	for i := range out.Events {
		switch e := &out.Events[i]; {
		case e.Kind == effect.SelfRefuted: // a life may be over before others hear of it
			c.subjects[node].begin(lifeOf(e.Claim))
		case e.Claim.State.Valid() && e.Kind != effect.SelfOutdated:
			c.isRetiring = isRetirement(out.Events[i:])
			c.checkEvent(node, now, e)
			told = true
		}
	}
	if told {
		c.counts[M5]++
		if members := c.cluster.Machine(node).Len(); members > c.members {
			c.fail(M5, node, now, "%d members in its table, at most %d", members, c.members)
		}
		c.checkViews(node, now, out.Events)
	}
}

func (c *Checker) checkSize(node int, now time.Duration, p *core.Packet) {
	limit := c.datagram
	if p.Lane == core.Stream {
		limit = wire.FrameMax
	}
	if _, _, rest, err := wire.Next(p.Payload); err == nil && len(rest) > 0 && wire.Type(rest[0]) == wire.TypePadding {
		limit = wire.DatagramAcceptMax // a ping that tests whether large packets pass
	}
	c.counts[M5]++
	if len(p.Payload) > limit {
		c.fail(M5, node, now, "%v of %d bytes, at most %d", p.Lane, len(p.Payload), limit)
	}
}

// checkViews compares the member table of a node with its events, for all members that these
// mention.
func (c *Checker) checkViews(node int, now time.Duration, events []core.Event) {
	m := c.cluster.Machine(node)
	for i := range events {
		e := &events[i]
		who, known := c.cluster.Index(e.ID)
		if !known || who == node || !e.Claim.State.Valid() {
			continue
		}
		said := c.beliefs[node][who].claim
		view, _ := m.Lookup(e.ID)
		c.counts[M2]++
		if said.State != 0 && view.Claim != said {
			c.fail(M2, node, now, "its events say %v of node %d, its view %v", said, who+1, view.Claim)
		}
	}
}
