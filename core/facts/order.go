package facts

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// order keeps the writes of each origin in their order. A single write that has overtaken the one before it
// waits, and stays unknown meanwhile. Ranges do not wait. Whenever a write is known and an earlier one is
// not, the origin has a gap, and this node says that it is behind; see [Store.Disordered].
type order struct {
	cfg     *Config
	context *context

	waiting []*sequence // of the origins that have waiting writes
	bytes   int         // of the waiting writes
	// open has the origins that may have a gap. After a review the last one has a gap that counts, and that
	// decides. The others are looked at less often, since a join may bring thousands.
	open  []*origin
	swept member.Time // when a review last looked at all of open
	// skipped: writes became known without their effects, which the audit that is due will bring.
	skipped bool
	// partial has the origins of which an unfinished transfer has skipped a write. The write that replaced it may
	// be in the rest, so this is a gap. The silence of the source does not close it; see [Store.onComplete].
	partial map[*origin]bool
	broken  bool // there is a gap, or writes are skipped; as of the last review
}

// sequence has the waiting writes of an origin.
type sequence struct {
	*origin
	early []earlyWrite // by number; none waits longer than a later one
}

type earlyWrite struct {
	*Entry
	hops  uint8
	until member.Time
}

const (
	// earlyMax is how long a write waits for an earlier one: enough for a repair and two exchanges. It is also
	// how long a value that is stuck can hold up a revocation.
	earlyMax = 3 * time.Second
	// earlyBytes bounds the memory of waiting writes. Beyond it, they wait no longer.
	earlyBytes = 16 << 20
	// sweepEvery is the least pause between two looks at all open origins. A gap may stop counting that much
	// too early, so it must be a small part of waitMax.
	sweepEvery = 250 * time.Millisecond
)

// delay lets a write wait, and reports whether it is not waiting already.
func (d *order) delay(now member.Time, e *Entry, hops uint8) bool {
	d.watch(now, e.origin)
	s := d.sequenceOf(e.origin)
	at, waits := slices.BinarySearchFunc(s.early, e.seq, func(w earlyWrite, seq uint64) int { return cmp.Compare(w.seq, seq) })
	if waits {
		return false
	}
	until := now.Add(earlyMax)
	if at < len(s.early) {
		until = s.early[at].until
	}
	s.early = slices.Insert(s.early, at, earlyWrite{e, hops, until})
	d.bytes += len(e.text) + entryCost
	return true
}

// sequenceOf returns the waiting writes of an origin. If there are none, it makes room for some.
func (d *order) sequenceOf(o *origin) *sequence {
	at := slices.IndexFunc(d.waiting, func(s *sequence) bool { return s.origin == o })
	if at < 0 {
		at, d.waiting = len(d.waiting), append(d.waiting, &sequence{origin: o})
	}
	return d.waiting[at]
}

// isNext reports whether a write has nothing to wait for. One of another process of this node must be
// noticed at once.
func (d *order) isNext(e *Entry) bool {
	if known := e.origin.known; known.has(e.seq-1) || known.has(e.seq) || e.origin.id == d.cfg.ID {
		return true
	}
	start, _ := d.cfg.Start(e.origin.id, e.origin.epoch)
	return e.seq-1 == start
}

// onPartial notes that an unfinished transfer has skipped a write of an origin.
func (d *order) onPartial(o *origin) {
	if d.partial == nil {
		d.partial = make(map[*origin]bool)
	}
	d.partial[o] = true
}

// watch makes review look at an origin.
func (d *order) watch(now member.Time, o *origin) {
	if o.lost == 0 {
		d.open = append(d.open, o)
	}
	o.lost = max(o.lost, now.Add(waitMax))
}

// review applies the writes that need wait no longer, and finds out whether there are gaps.
func (d *order) review(now member.Time, receiving bool, apply func(member.Time, *Entry, uint8)) {
	d.waiting = slices.DeleteFunc(d.waiting, func(s *sequence) bool {
		for len(s.early) > 0 && (d.isNext(s.early[0].Entry) || now >= s.early[0].until || d.bytes > earlyBytes) {
			w := s.early[0]
			s.early[0], s.early = earlyWrite{}, s.early[1:]
			d.bytes -= len(w.text) + entryCost
			apply(now, w.Entry, w.hops)
			d.watch(now, s.origin)
		}
		return len(s.early) == 0
	})
	closes := func(o *origin) bool { return d.closes(now, o, receiving) }
	// An agreement ends the gaps of former writers, but lasts only until the next write.
	if now.Sub(d.swept) >= sweepEvery || d.context.agreed > 0 {
		d.open, d.swept = slices.DeleteFunc(d.open, closes), now
	} else {
		for len(d.open) > 0 && closes(d.open[len(d.open)-1]) {
			d.open = d.open[:len(d.open)-1]
		}
	}
	d.broken = d.skipped || len(d.open) > 0
}

// closes reports whether an open origin has no gap that counts. The caller must then remove it from open.
func (d *order) closes(now member.Time, o *origin, receiving bool) bool {
	gap, alive := d.hasGap(o)
	arriving := receiving && d.partial[o]
	expected := alive || arriving
	if expected {
		o.lost = now.Add(waitMax)
	}
	// If the writer is gone, and a peer lacks the write too or none has sent it for a while, it is lost.
	peerMayHave := now < o.lost && d.context.agreed == 0
	mayCome := expected || peerMayHave
	if gap && mayCome {
		return false
	}
	o.lost = 0
	return true
}

// hasGap reports whether a write of an origin is known and an earlier one is not, and whether the writer is alive.
func (d *order) hasGap(o *origin) (gap, alive bool) {
	if len(o.known) == 0 || o.epoch == wire.PastEpoch {
		return false, false
	}
	start, alive := d.cfg.Start(o.id, o.epoch)
	lacksFirst := alive && !o.begun && o.known[0].After > start
	lacksRest := d.partial[o] && o.id != d.cfg.ID // as the last survivor, this node would wait for itself
	return len(o.known) > 1 || lacksFirst || lacksRest, alive
}

// onAgreement notes that a peer knows the same writes as this node, so its first one is here. Its record may
// name another start: that of an earlier process in the same epoch, of which it does not know.
func (d *order) onAgreement(peer member.NodeID) {
	for _, o := range d.context.originsOf(peer) {
		isOpen := o.lost != 0
		o.begun = o.begun || (isOpen && len(o.known) > 0)
	}
}

// onMember lets the gap of a writer count that has returned, or is met after a restart of this node.
func (d *order) onMember(o *origin) {
	if gap, alive := d.hasGap(o); gap && alive {
		d.watch(d.swept, o)
		d.broken = true
	}
}

// deadline returns when review has something to do.
func (d *order) deadline() member.Time {
	at := member.Never
	if len(d.open) > 0 {
		at = d.open[len(d.open)-1].lost
	}
	for _, s := range d.waiting {
		at = min(at, s.early[0].until)
	}
	return at
}
