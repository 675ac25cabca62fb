// Package clocks compares the wall clock of this node with those of the others. Shared facts are dated by
// the wall clock, and expire by it. So a node whose clock is wrong uses the median of all clocks
// instead, which does not follow a single wrong one. With two members, nobody can tell which clock
// is wrong. Both then use the time in the middle, so that a value expires on both at once. A node
// that joins begins with the time of its contact.
//
// Its one message is clock, which follows each ack on a datagram, and each join-ack.
package clocks

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Config has what [Clocks] need. All fields are required.
type Config struct {
	Swim *swim.Machine
	Out  *effect.Out
	Wall int64 // the wall clock of this node at its time 0, in nanoseconds since 1970
	// Apply sets the wall clock that shared facts, probes and drains use.
	Apply func(now member.Time, wall int64)
}

// Clocks has the wall clocks of this node and its members.
//
// A wall clock is stored as what it shows at this node's time 0, in nanoseconds since 1970. This
// number does not change while the clock runs. So the clock of a member that is away stays known,
// and a change of this node's own clock changes no other.
type Clocks struct {
	swim  *swim.Machine
	out   *effect.Out
	apply func(now member.Time, wall int64)

	own      int64
	shift    time.Duration                   // difference between the clock that shared facts use and this node's wall clock
	judged   bool                            // enough clocks of members were read since this one was set
	latest   reading                         // the last one that arrived
	peers    index.Table[int64]              // those of others
	reported map[member.NodeID]time.Duration // the clocks that were reported as wrong, and how far ahead they were
	msg      wire.Clock
}

// New returns the clocks of a node that knows only its own.
func New(cfg Config) *Clocks {
	return &Clocks{swim: cfg.Swim, out: cfg.Out, apply: cfg.Apply, own: cfg.Wall}
}

// reading says what the clock of a member showed when its message arrived at time at.
type reading struct {
	id   member.NodeID
	at   member.Time
	wall int64
}

const (
	// clockOff is the smallest difference from the median at which a clock counts as wrong. A
	// smaller one may come from a busy network. It matters only if two members write the same key
	// within that time.
	clockOff = 2 * time.Second
	// clockStep is the smallest change of a clock that counts.
	clockStep = 200 * time.Millisecond
	// clocksEnough is how many clocks of others must be known before any is judged. In a smaller
	// cluster, all must be known.
	clocksEnough = 4
)

// AddTime adds the time of the cluster to the answer to a join, unless there are members that have not
// confirmed it yet.
func (k *Clocks) AddTime(now member.Time) {
	if !k.judged && k.swim.Live() > 2 {
		return
	}
	k.msg.Millis = uint64(max(k.Wall(now), 0) / int64(time.Millisecond))
	k.out.Add(&k.msg)
}

// Adopt takes the time of the cluster from the answer to a join, since this node may write before it has
// probed enough members. The contact has read its clock at some time since the node asked.
func (k *Clocks) Adopt(now, asked member.Time, c *wire.Clock) {
	read := nanosOf(c)
	off := time.Duration(min(max(k.own, read-int64(now)), read-int64(asked)) - k.own)
	if !k.judged && (off-k.shift).Abs() >= clockOff {
		k.shift = off
		k.apply(now, k.Wall(now))
	}
}

// AddClock adds what this node's wall clock shows to the ack that was just written.
func (k *Clocks) AddClock(now member.Time, to effect.Peer) {
	if to.Lane == effect.Datagram && k.out.Reopen(to.ID, to.Addr, to.Lane) {
		k.msg.Millis = uint64(max(k.own+int64(now), 0) / int64(time.Millisecond))
		k.out.Add(&k.msg)
	}
}

// OnClock keeps what the clock of a peer showed until [Clocks.Read] says how long ago that was.
func (k *Clocks) OnClock(now member.Time, from effect.Peer, c *wire.Clock) {
	k.latest = reading{from.ID, now, nanosOf(c) - int64(now)}
}

func nanosOf(c *wire.Clock) int64 { return int64(min(c.Millis, clockMax)) * int64(time.Millisecond) }

// clockMax is the latest time that a clock can show, in milliseconds since 1970: the year 2248.
// Later ones count as this one.
const clockMax = 1 << 43

// Read uses the reading that came with the ack of a probe. The clock was read half a round trip
// ago.
func (k *Clocks) Read(now member.Time, id member.NodeID, roundTrip time.Duration) {
	if k.latest.id != id || k.latest.at != now || roundTrip > clockOff/2 {
		return
	}
	wall := k.latest.wall + int64(roundTrip/2)
	known := k.peers.Find(id)
	if known != nil && time.Duration(wall-*known).Abs() < clockStep {
		return
	}
	*k.peers.Add(id) = wall
	// In a large cluster each probe meets another member. While all is well, one more clock that agrees
	// with this one changes no verdict, so all are judged again only when their number has doubled.
	n, agrees := k.peers.Len(), time.Duration(wall-k.own).Abs() < clockStep
	allIsWell := k.shift == 0 && len(k.reported) == 0
	hasDoubled := n&(n-1) == 0
	if known == nil && agrees && allIsWell && n > clocksEnough && !hasDoubled {
		return
	}
	k.judge(now)
}

// Set is called when the wall clock of this node and its monotonic time have moved apart. Either
// somebody has set the wall clock, or the monotonic time stood still or jumped, as on a host that
// was suspended. In the second case the readings of other clocks are out of date. Since the cases
// look alike, the readings are always dropped. But a step back that is longer than the time since the
// last reading is no jump of the monotonic time. The node then keeps the time of the cluster.
func (k *Clocks) Set(now member.Time, wall int64) {
	moved := time.Duration(wall - int64(now) - k.own)
	k.own += int64(moved)
	k.peers.Clear()
	switch {
	case (moved - k.shift).Abs() < clockOff: // the clock was wrong, and somebody has corrected it
		k.shift = 0
		k.report(k.swim.IDOf(0), 0)
	case -moved > now.Sub(k.latest.at) && k.judged && k.swim.Live() > 1:
		k.shift -= moved
	}
	k.judged = false
	k.apply(now, k.Wall(now))
}

// Forget drops the clock of a member.
func (k *Clocks) Forget(id member.NodeID) {
	k.peers.Remove(id)
	delete(k.reported, id)
}

// judge finds out which clocks are wrong, and sets the one that shared facts use.
func (k *Clocks) judge(now member.Time) {
	if k.peers.Len() < min(k.swim.Live()-1, clocksEnough) || k.peers.Len() == 0 {
		return
	}
	k.judged = true
	median := k.median()
	off, slack := time.Duration(median-k.own), clockOff
	if k.peers.Len() == 1 {
		for wall := range k.peers.Values() {
			off, slack = time.Duration(wall-k.own)/2, clockOff/2
		}
	}
	if off.Abs() < slack && (k.shift == 0 || off.Abs() < slack/2) {
		off = 0
	}
	isRightAgain := off == 0 && k.shift != 0
	if (off-k.shift).Abs() >= clockStep || isRightAgain {
		k.shift = off
		k.apply(now, k.Wall(now))
	}
	k.report(k.swim.IDOf(0), time.Duration(k.own-median))
	for i := 1; i < k.swim.Len(); i++ {
		id := k.swim.IDOf(i)
		if wall := k.peers.Find(id); wall != nil {
			k.report(id, time.Duration(*wall-median))
		}
	}
}

// median returns the median of all clocks. With an even number of clocks, it returns whichever of
// the middle two is nearer to this node's own, since it cannot tell which of two members is right.
func (k *Clocks) median() int64 {
	all := append(make([]int64, 0, 1+k.peers.Len()), k.own) // not kept, since clocks change rarely
	all = slices.AppendSeq(all, k.peers.Values())
	slices.Sort(all)
	lower, upper := all[(len(all)-1)/2], all[len(all)/2]
	return min(max(k.own, lower), upper)
}

// report reports that a clock is wrong, and later that it is right again. In between, it reports
// only large changes.
func (k *Clocks) report(id member.NodeID, ahead time.Duration) {
	told, wrong := k.reported[id]
	switch {
	case !wrong && ahead.Abs() < clockOff:
		return
	case wrong && ahead.Abs() < clockOff/2:
		delete(k.reported, id)
		ahead = 0
	case wrong && (ahead-told).Abs() < max(clockOff, told.Abs()/2):
		return
	default:
		if k.reported == nil {
			k.reported = make(map[member.NodeID]time.Duration)
		}
		k.reported[id] = ahead
	}
	k.out.Report(effect.Event{Kind: effect.ClockChecked, ID: id, Elapsed: ahead})
}

// Wall returns the time by which shared facts are dated, in nanoseconds since 1970.
func (k *Clocks) Wall(now member.Time) int64 { return k.own + int64(k.shift) + int64(now) }

// Ahead returns how far the wall clock of this node is ahead of most others; 0 if it is right, as far as is known.
func (k *Clocks) Ahead() time.Duration {
	if k.peers.Len() == 1 {
		return 0 // either of the two may be right
	}
	return -k.shift
}

// WrongClock is a member whose wall clock is wrong.
type WrongClock struct {
	ID    member.NodeID
	Ahead time.Duration // how far it is ahead of most other clocks; behind them if negative
}

// Wrong returns the members whose wall clocks are wrong, this node first, then by ID.
func (k *Clocks) Wrong() []WrongClock {
	var wrong []WrongClock
	for id, ahead := range k.reported { //purity:ok sorted below
		wrong = append(wrong, WrongClock{id, ahead})
	}
	slices.SortFunc(wrong, func(a, b WrongClock) int {
		if own := k.swim.IDOf(0); (a.ID == own) != (b.ID == own) {
			if a.ID == own {
				return -1
			}
			return 1
		}
		return a.ID.Compare(b.ID)
	})
	return wrong
}
