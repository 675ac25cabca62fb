package swarm

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// faults makes nodes fail, and hands faults on links to the meddler or to paths.
type faults struct {
	*play
	roster    *roster
	tale      *Tale // nil if none is written
	meddler   *meddler
	paths     *paths
	disks     *disks
	power     *power
	discovery *discovery
	overload  *overload

	slowUntil map[int]time.Duration // by slot
}

// inflict begins a fault.
func (fs *faults) inflict(f *Fault) {
	fs.tale.fault("fault %d: %s", f.ID, f.Describe())
	if slices.Contains(onLinks, f.Op) {
		fs.onLinks(f)
		return
	}
	if slices.Contains(onCluster, f.Op) || slices.Contains(onCulprit, f.Op) {
		fs.overload.inflict(f)
		return
	}
	if f.Op == powerCut {
		fs.power.arm(f)
		return
	}
	i := f.Node - 1
	slot := fs.roster.slots[i]
	length := time.Duration(f.For)
	if slices.Contains([]Op{Skew, Jump, Suspend, Drift}, f.Op) {
		fs.oracle.Skewed()
	}
	switch f.Op {
	case late:
		fs.roster.start(i)
	case Crash:
		fs.c.Kill(slot)
		fs.after(length, func() { fs.roster.start(i) })
	case Wipe, Replace:
		fs.roster.replace(i, f.Op == Wipe)
		fs.paths.apply()
		fs.after(length, func() {
			fs.roster.start(i)
			if f.Op == Replace {
				fs.roster.tellSeeds()
			}
		})
	case LostDisk:
		fs.swapDisk(i, image{}, length)
	case damagedDisk:
		fs.c.Kill(slot)
		fs.swapDisk(i, fs.disks.damaged(slot, f.ID), length)
	case OldDisk:
		old := fs.roster.backup(slot)
		fs.after(time.Duration(f.Delay), func() {
			if fs.roster.slots[i] == slot {
				fs.swapDisk(i, old, length)
			}
		})
	case Rollback:
		fs.c.Kill(slot)
		fs.after(length, func() { fs.rollback(i, member.Epoch(max(f.Count, 0))) })
	case Move:
		fs.move(i, f.ID, length)
	case Leave:
		if fs.awake(slot) {
			fs.oracle.Disturbed(time.Duration(f.Delay), slot)
			fs.leave(i, time.Duration(f.Delay), length)
		}
	case Pause, Suspend:
		if fs.awake(slot) {
			fs.freeze(slot, f.Op, length)
		}
	case Slow:
		fs.c.Slow(slot, time.Duration(f.Delay))
		fs.slowDown(slot, length, waitingMax*time.Duration(f.Delay))
		fs.after(length, func() { fs.c.Slow(slot, 0) })
	case Narrow:
		fs.c.SetLink(slot, sim.Link{Bandwidth: f.Size, Queue: time.Duration(f.Delay)})
		fs.slowDown(slot, length, narrowDrain)
		fs.after(length, func() { fs.c.SetLink(slot, sim.Link{}) })
	case Drift:
		fs.checker.Warped(slot)
		fs.c.Drift(slot, f.Count)
		fs.after(length, func() { fs.c.Drift(slot, 0) })
	case HungDisk:
		fs.disks.hang(slot, length)
	case Skew:
		fs.c.Skew(slot, time.Duration(f.Count)*time.Second)
	case Jump:
		fs.checker.Warped(slot)
		fs.oracle.Disturbed(0, slot)
		fs.c.Jump(slot, time.Duration(f.Delay))
	}
}

// slowDown tells the oracle of a node that is slow for a time, and then needs some more to catch up.
func (fs *faults) slowDown(slot int, length, drain time.Duration) {
	fs.slowUntil[slot] = max(fs.slowUntil[slot], fs.c.Now()+length)
	fs.oracle.Relinked()
	fs.after(length, func() { fs.oracle.Disturbed(drain, slot) })
}

// swapDisk restarts a node with another disk.
func (fs *faults) swapDisk(i int, img image, down time.Duration) {
	slot := fs.roster.slots[i]
	fs.c.Kill(slot)
	fs.roster.restore(slot, img)
	fs.discovery.rollback(slot, img.data == nil)
	fs.after(down, func() { fs.roster.start(i) })
}

func (fs *faults) onLinks(f *Fault) {
	half := slices.Contains(halfFailures, f.Op)
	if half || f.Op == Cut {
		fs.paths.open(f)
	} else {
		fs.disturb(fs.s.isLight(f), time.Duration(f.For+f.Delay), fs.endsOf(f)...)
	}
	if !half {
		fs.meddler.open(f)
	}
}

// lightLoss is the largest share of lost or damaged datagrams at which data must flow in time.
const lightLoss = 0.3

// isLight reports whether data must flow in time through a fault on links.
func (s *Schedule) isLight(f *Fault) bool {
	switch f.Op {
	case Duplicate, Replay, Tail, Damage, Slowness, reroute, foreignQueue, spikes, bursts:
		return true
	case Loss:
		return f.Share+s.Network.Loss <= lightLoss
	}
	return false
}

// endsOf returns slots of which each link of a fault has one at an end, now and after replacements; none for all.
func (fs *faults) endsOf(f *Fault) (slots []int) {
	ends := f.From
	if len(ends) == 0 || (len(f.To) > 0 && len(f.To) < len(ends)) {
		ends = f.To
	}
	if len(ends) == 0 {
		return nil
	}
	for slot, node := range fs.roster.nodes {
		if slot >= fs.roster.spare || slices.Contains(ends, node+1) {
			slots = append(slots, slot)
		}
	}
	return slots
}

// disturb tells the oracle of random faults.
func (p *play) disturb(light bool, d time.Duration, slots ...int) {
	if light {
		p.oracle.Noisy(d)
	} else {
		p.oracle.Disturbed(d, slots...)
	}
}

func (fs *faults) freeze(slot int, op Op, length time.Duration) {
	if op == Suspend {
		fs.oracle.Tick() // the node may have joined since the last tick
		fs.c.Suspend(slot)
		fs.oracle.Suspended(slot, length)
	} else {
		fs.c.Pause(slot)
	}
	fs.oracle.Relinked()
	epoch := fs.c.Epoch(slot)
	fs.after(length, func() {
		if fs.c.Epoch(slot) == epoch {
			fs.oracle.Disturbed(0, slot)
			fs.c.Resume(slot)
		}
	})
}

func (fs *faults) rollback(i int, starts member.Epoch) {
	slot := fs.roster.slots[i]
	if fs.c.Machine(slot) != nil {
		return // something else has started it meanwhile
	}
	if starts > 0 {
		fs.c.Rollback(slot, starts)
		fs.checker.RolledBack(slot)
		fs.oracle.Rewound(slot)
		fs.discovery.rollback(slot, starts > 2)
		fs.roster.restore(slot, fs.roster.began[slot])
		if starts > 2 {
			fs.roster.restore(slot, image{})
		}
	}
	fs.roster.start(i)
}

// move restarts a node at a new address, which is unique to this fault.
func (fs *faults) move(i, fault int, down time.Duration) {
	slot := fs.roster.slots[i]
	fs.c.Kill(slot)
	addr := netip.AddrFrom4([4]byte{10, 1, byte(fault >> 8), byte(fault)})
	fs.c.Move(slot, netip.AddrPortFrom(addr, 7946))
	fs.after(down, func() {
		fs.roster.start(i)
		if i < fs.s.Seeds {
			fs.roster.tellSeeds()
		}
	})
}

// leave lets a node say goodbye, end, and come back. It does nothing more if the node has been
// restarted meanwhile.
func (fs *faults) leave(i int, ends, back time.Duration) {
	slot := fs.roster.slots[i]
	epoch := fs.c.Epoch(slot)
	fs.c.Step(slot, &core.Leave{})
	fs.after(ends, func() {
		if fs.c.Epoch(slot) == epoch {
			fs.c.Kill(slot)
		}
	})
	fs.after(back, func() { fs.roster.start(i) })
}

// end ends all faults on links and disks, and lets no fault begin any more.
func (fs *faults) end() {
	fs.over = true
	fs.meddler.close()
	fs.paths.close()
	fs.disks.resume()
	fs.overload.end()
	slow := slices.Sorted(maps.Keys(fs.slowUntil))
	fs.disturb(len(slow) == 0, fs.s.backlog(), slow...)
	fs.c.SetNetwork(fs.s.Network.calm())
}

// Describe returns one line without time and number.
func (f *Fault) Describe() string {
	text := string(f.Op)
	add := func(set bool, format string, args ...any) {
		if set {
			text += fmt.Sprintf(format, args...)
		}
	}
	nodes := func(list []int) string { return cmp.Or(strings.Trim(fmt.Sprint(list), "[]"), "all") }
	add(f.Node > 0, " n%d", f.Node)
	add(slices.Contains(onLinks, f.Op), " from %s to %s", nodes(f.From), nodes(f.To))
	add(f.Share > 0, " share %.4g", f.Share)
	add(f.Delay > 0, " delay %v", f.Delay)
	add(f.Size > 0, " size %d", f.Size)
	add(f.Count != 0, " count %d", f.Count)
	add(f.For > 0, " for %v", f.For)
	return text
}
