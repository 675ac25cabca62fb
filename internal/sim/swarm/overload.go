package swarm

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/sim"
)

// The ops of overload. A capacity is in percent of what the nodes used before the first limit, so it means the
// same with any workload, and after any part of that was shrunk away.
const (
	bottleneck   Op = "bottleneck"    // all nodes share a link with a capacity of count, at least size bytes a second each, and a queue of delay
	quota        Op = "quota"         // all nodes share processors with a capacity of count, at least a share of a core each
	standstill   Op = "standstill"    // all nodes are frozen
	throttle     Op = "throttle"      // the node runs for a share of each period of delay
	busyMessages Op = "busy-messages" // a client sends size bytes after each delay, and waits if it is told to
	busyFacts    Op = "busy-facts"    // the same with shared facts, without waiting
	busyMetadata Op = "busy-metadata" // the same with one key of metadata
)

var (
	onCluster = []Op{bottleneck, quota, standstill}
	onCulprit = []Op{throttle, busyMessages, busyFacts, busyMetadata}
)

const (
	// roomy is the least capacity that is no overload.
	roomy = 300
	// coresMany limit nothing, and let the simulator count CPU time.
	coresMany = 1000
	// headBytes is what headers and encryption add to a packet, and handshakeBytes what a new connection takes.
	headBytes, handshakeBytes = 66, 5000
	// copyBytes bounds what it takes to send a write to one member, beside its value.
	copyBytes = 400
)

// overload limits what the nodes may use, and plays the clients that ask for too much.
type overload struct {
	*play
	roster   *roster
	workload *workload

	formed    sim.Stats // at formedAt
	formedAt  time.Duration
	bytes     float64  // that the nodes sent in a second before the first limit
	cores     float64  // that they used
	limits    []*Fault // in force
	bandwidth int      // of the bottleneck; 0: there is none
}

// wireBytes returns what the nodes have put on their links.
func wireBytes(s sim.Stats) uint64 {
	return s.Bytes + s.FrameBytes + headBytes*(s.Packets+s.Frames) + handshakeBytes*s.Connections
}

// begin measures the normal use from the time when the cluster has formed.
func (ov *overload) begin() {
	if !ov.s.uses(bottleneck) && !ov.s.uses(quota) {
		return
	}
	ov.after(time.Duration(ov.s.Spread+formedAfter), func() {
		ov.formed, ov.formedAt = ov.c.Stats(), ov.c.Now()
		if ov.s.uses(quota) {
			ov.apply(quota)
		}
	})
}

func (ov *overload) inflict(f *Fault) {
	switch f.Op {
	case bottleneck, quota:
		ov.limit(f)
	case standstill:
		ov.cause(f, oracle.Overload{Culprit: -1})
		for _, slot := range ov.roster.slots {
			ov.freeze(slot, time.Duration(f.For))
		}
	case throttle:
		slot, end := ov.roster.slots[f.Node-1], ov.c.Now()+time.Duration(f.For)
		ov.cause(f, oracle.Overload{Culprit: slot})
		var period func()
		period = func() {
			if left := end - ov.c.Now(); left > 0 {
				ov.freeze(slot, min(time.Duration(float64(f.Delay)*(1-f.Share)), left))
				ov.after(time.Duration(f.Delay), period)
			}
		}
		period()
	default:
		ov.runAway(f)
	}
}

// cause tells the oracle of an overload that lasts as long as a fault.
func (ov *overload) cause(f *Fault, cause oracle.Overload) {
	ov.oracle.Overloaded(cause)
	ov.after(time.Duration(f.For), ov.oracle.Fits)
}

func (ov *overload) freeze(slot int, d time.Duration) {
	if ov.awake(slot) {
		ov.c.Pause(slot)
		ov.after(d, func() { ov.c.Resume(slot) })
	}
}

// limit begins a bottleneck or a quota. Of several of a kind the last one counts.
func (ov *overload) limit(f *Fault) {
	if ov.bytes == 0 {
		a, b, took := ov.formed, ov.c.Stats(), max(ov.c.Now()-ov.formedAt, time.Second)
		ov.bytes = float64(wireBytes(b)-wireBytes(a)) / took.Seconds()
		ov.cores = float64(b.CPU-a.CPU) / float64(took)
	}
	ov.limits = append(ov.limits, f)
	ov.apply(f.Op)
	ov.after(time.Duration(f.For), func() {
		ov.limits = slices.DeleteFunc(ov.limits, func(other *Fault) bool { return other == f })
		ov.apply(f.Op)
	})
	if f.Count < roomy {
		ov.cause(f, oracle.Overload{Culprit: -1})
		return
	}
	ov.oracle.Overloaded(oracle.Overload{Culprit: -1}) // all round trips get longer at once
	ov.oracle.Fits()
}

// capacity returns the cores or the bytes a second of a limit.
func (ov *overload) capacity(f *Fault) float64 {
	used, least := ov.bytes, float64(f.Size)
	if f.Op == quota {
		used, least = ov.cores, f.Share
	}
	return max(used*float64(f.Count)/100, least*float64(ov.s.Nodes))
}

// apply puts the last limit of a kind into force, or none.
func (ov *overload) apply(op Op) {
	capacity, queue := 0.0, time.Duration(0)
	for _, f := range ov.limits {
		if f.Op == op {
			capacity, queue = ov.capacity(f), time.Duration(f.Delay)
		}
	}
	all := make([]int, ov.c.Len())
	for slot := range all {
		all[slot] = slot
	}
	if op == quota {
		ov.c.ShareCPU(all, sim.CPU{Cores: cmp.Or(capacity, coresMany)})
		return
	}
	ov.bandwidth = int(capacity)
	ov.c.ShareLink(all, sim.Link{Bandwidth: ov.bandwidth, Queue: queue})
}

// end ends all limits, and the causes of overload that are left.
func (ov *overload) end() {
	limits := ov.limits
	ov.limits = nil
	for _, f := range limits {
		ov.apply(f.Op)
	}
	for ov.oracle.Overloads() > 0 {
		ov.oracle.Fits()
	}
}

// runAway plays a busy client. The load fits again when it has stopped, and half of the link could have carried its writes.
func (ov *overload) runAway(f *Fault) {
	slot, began := ov.roster.slots[f.Node-1], ov.c.Now()
	ov.oracle.Overloaded(oracle.Overload{Culprit: slot, Busy: true})
	written, waitsUntil := 0, began
	var next func()
	next = func() {
		now := ov.c.Now()
		if now-began >= time.Duration(f.For) {
			ov.after(max(began+ov.carrying(f, written)-now, 0), ov.oracle.Fits)
			return
		}
		switch talk := ov.workload.talk; {
		case !ov.awake(slot) || now < waitsUntil:
		case f.Op == busyMessages:
			waitsUntil = now + sendTimeout
			talk.offer(slot, f.Size, func() {
				talk.publish(slot, f.Size, false)
				written++
				waitsUntil = 0
			})
		default:
			ov.workload.act(busyAct(f, written))
			written++
		}
		ov.after(time.Duration(f.Delay), next)
	}
	next()
}

// carrying returns how long half of the bottleneck takes for some writes of a busy client. Of metadata only the last one counts.
func (ov *overload) carrying(f *Fault, writes int) time.Duration {
	if ov.bandwidth == 0 || f.Op == busyMetadata {
		return 0
	}
	return time.Duration(writes*(f.Size+copyBytes)*(ov.s.Nodes-1)) * time.Second / time.Duration(ov.bandwidth/2)
}

// busyAct returns a numbered write of a busy client.
func busyAct(f *Fault, number int) *Write {
	w := &Write{Node: f.Node, Len: f.Size}
	switch f.Op {
	case busyFacts:
		w.Do, w.Key, w.Visible = share, "busy"+strconv.Itoa(number%16), number%5 == 0
	case busyMetadata:
		w.Do, w.Key = put, "busy"
	}
	return w
}
