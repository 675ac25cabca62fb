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

	open  []*sequence // of the origins that have waiting writes, or may have a gap and are not parked
	bytes int         // of the waiting writes
	// skipped: writes became known without their effects, which the audit that is due will bring.
	skipped bool
	// partial has the origins of which an unfinished transfer has skipped a write. The write that replaced it may
	// be in the rest, so this is a gap. The silence of the source does not close it; see [Store.onComplete].
	partial map[*origin]bool
	broken  bool // there is a gap, or writes are skipped; as of the last review

	// parked are origins in partial that review leaves out while a transfer is arriving, since their gaps stay that
	// long. It may bring thousands, and each of its messages causes a review. Some may be in open again; see watch.
	parked     []*origin
	parkedLost member.Time // when their gaps stop counting; see sequence.lost
}

// sequence is what an origin lacks to be in order.
type sequence struct {
	*origin
	early []earlyWrite // by number; none waits longer than a later one
	lost  member.Time  // when a gap stops counting, unless the writer is alive; 0 until the next review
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
)

// delay lets a write wait, and reports whether it is not waiting already.
func (d *order) delay(now member.Time, e *Entry, hops uint8) bool {
	s := d.watch(e.origin)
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
func (d *order) watch(o *origin) *sequence {
	at := slices.IndexFunc(d.open, func(s *sequence) bool { return s.origin == o })
	if at < 0 {
		at, d.open = len(d.open), append(d.open, &sequence{origin: o})
	}
	d.open[at].lost = 0
	return d.open[at]
}

// unpark makes review look at the parked origins again.
func (d *order) unpark() {
	if len(d.parked) == 0 {
		return
	}
	for _, s := range d.open {
		s.parked = false
	}
	for _, o := range d.parked {
		if o.parked {
			d.open, o.parked = append(d.open, &sequence{origin: o, lost: d.parkedLost}), false
		}
	}
	d.parked = nil
}

// review applies the writes that need wait no longer, and finds out whether there are gaps.
func (d *order) review(now member.Time, receiving bool, apply func(member.Time, *Entry, uint8)) {
	if receiving {
		d.parkedLost = now.Add(waitMax)
	} else {
		d.unpark()
	}
	d.broken = d.skipped || len(d.parked) > 0
	d.open = slices.DeleteFunc(d.open, func(s *sequence) bool {
		for len(s.early) > 0 && (d.isNext(s.early[0].Entry) || now >= s.early[0].until || d.bytes > earlyBytes) {
			w := s.early[0]
			s.early[0], s.early = earlyWrite{}, s.early[1:]
			d.bytes -= len(w.text) + entryCost
			apply(now, w.Entry, w.hops)
		}
		gap, alive := d.hasGap(s.origin)
		arriving := receiving && d.partial[s.origin]
		expected := alive || arriving
		if expected || s.lost == 0 {
			s.lost = now.Add(waitMax)
		}
		// If the writer is gone, and a peer lacks the write too or none has sent it for a while, it is lost.
		peerMayHave := now < s.lost && d.context.agreed == 0
		mayCome := expected || peerMayHave
		gap = gap && mayCome
		d.broken = d.broken || gap
		parks := gap && arriving && s.id != d.cfg.ID // see hasGap
		if parks && !s.parked {
			d.parked, s.parked = append(d.parked, s.origin), true
		}
		return (parks || !gap) && len(s.early) == 0
	})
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
	d.unpark()
	for _, s := range d.open {
		hasFirst := s.id == peer && len(s.known) > 0
		s.begun = s.begun || hasFirst
	}
}

// onMember lets the gap of a writer count that has returned, or is met after a restart of this node.
func (d *order) onMember(o *origin) {
	if gap, alive := d.hasGap(o); gap && alive {
		d.watch(o)
		d.broken = true
	}
}

// deadline returns when review has something to do.
func (d *order) deadline() member.Time {
	at := member.Never
	if len(d.parked) > 0 {
		at = d.parkedLost
	}
	for _, s := range d.open {
		at = min(at, s.lost)
		if len(s.early) > 0 {
			at = min(at, s.early[0].until)
		}
	}
	return at
}
