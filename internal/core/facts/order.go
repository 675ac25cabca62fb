package facts

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// order keeps the writes of each origin in their order. A single write that has overtaken the one before it
// waits, and stays unknown meanwhile. Ranges do not wait. Whenever a write is known and an earlier one is
// not, the origin has a gap, and this node says that it is behind; see [Store.Disordered]. If the writer is gone,
// a search decides when that ends.
type order struct {
	cfg     *Config
	clock   *clock
	context *context
	search  *search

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
	// urgent is the last of them that is urgent; 0 if none was.
	urgent uint64
	// stalled is when they stop waiting, unless a write of the origin arrives. progress is its hash when the last one did.
	stalled  member.Time
	progress uint64
	patient  bool // see [order.isPatient]; as of the last review
	held     bool // they have been, so they are applied even if their writer goes
}

// due returns when the first write stops waiting.
func (s *sequence) due() member.Time {
	if s.patient {
		return s.stalled
	}
	return s.early[0].until
}

type earlyWrite struct {
	*Entry
	hops  uint8
	until member.Time
}

const (
	// earlyMax is how long any write waits for an earlier one: enough for a repair and two exchanges. It is also
	// how long a value that is stuck can hold up a revocation.
	earlyMax = 3 * time.Second
	// stallMax is how long plain values wait while nothing of their writer arrives. In that time the largest value
	// reaches five members through 256 kbit/s.
	stallMax = 2 * time.Minute
	// settledAfter is the age from which a gap that this node has not seen open is taken to be final. Otherwise each node
	// that starts would ask all members about each write that was ever lost.
	settledAfter = 10 * time.Minute
	// earlyBytes bounds the memory of waiting writes. Beyond it, they wait no longer.
	earlyBytes = 16 << 20
	// sweepEvery is the least pause between two looks at all open origins. A gap may stop counting that much
	// too early, so it must be a small part of waitMax.
	sweepEvery = 250 * time.Millisecond
)

// delay lets a write wait, and reports whether it is not waiting already.
func (d *order) delay(now member.Time, e *Entry, hops uint8) bool {
	d.watch(now, e.origin)
	s := d.sequenceOf(now, e.origin)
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
	if e.isUrgent() {
		s.urgent = max(s.urgent, e.seq)
	}
	return true
}

// isUrgent reports whether it is worse to show a write late than out of order. It may revoke access, fail a check, make
// room in a full store, or replace a value that is about to end.
func (e *Entry) isUrgent() bool {
	isAgents := strings.HasPrefix(e.text, InternalPrefix) || strings.HasPrefix(e.text, externalPrefix)
	return isAgents || e.Deleted() || e.Leased() || e.expires != 0
}

// isPatient reports whether some writes wait beyond earlyMax. They do if that keeps this node current, so that a
// slow writer delays its own writes, and makes nobody stale.
func (d *order) isPatient(s *sequence) bool {
	_, alive := d.cfg.Start(s.id, s.epoch)
	gap, _ := d.hasGap(s.origin)
	isStale := gap || d.cfg.Lagging()
	return alive && !isStale && s.urgent < s.early[0].seq
}

// isOver reports whether the first of some writes need wait no longer.
func (d *order) isOver(now member.Time, s *sequence) bool {
	if d.isNext(s.early[0].Entry) || d.bytes > earlyBytes {
		return true
	}
	if s.progress != s.hash {
		s.stalled = now.Add(stallMax)
		s.progress = s.hash
	}
	s.patient = now >= s.early[0].until && d.isPatient(s)
	s.held = s.held || s.patient
	return now >= s.due()
}

// sequenceOf returns the waiting writes of an origin. If there are none, it makes room for some.
func (d *order) sequenceOf(now member.Time, o *origin) *sequence {
	at := slices.IndexFunc(d.waiting, func(s *sequence) bool { return s.origin == o })
	if at < 0 {
		at, d.waiting = len(d.waiting), append(d.waiting, &sequence{origin: o, stalled: now.Add(stallMax), progress: o.hash})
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
func (d *order) review(now member.Time, receiving bool, apply func(now member.Time, e *Entry, hops uint8, held bool)) {
	d.waiting = slices.DeleteFunc(d.waiting, func(s *sequence) bool {
		for len(s.early) > 0 && d.isOver(now, s) {
			w := s.early[0]
			s.early[0], s.early = earlyWrite{}, s.early[1:]
			d.bytes -= len(w.text) + entryCost
			apply(now, w.Entry, w.hops, s.held)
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
	d.search.review(now)
	d.broken = d.skipped || len(d.open) > 0 || d.search.running()
}

// closes reports whether an open origin has no gap, or one that is left to the search. The caller must then remove it from open.
func (d *order) closes(now member.Time, o *origin, receiving bool) bool {
	gap, alive := d.hasGap(o)
	arriving := receiving && d.partial[o]
	expected := alive || arriving
	if expected {
		o.lost = now.Add(waitMax)
	}
	// If the writer is gone, and a peer lacks the write too or none has sent it for a while, gossip may never bring it.
	peerMayHave := now < o.lost && d.context.agreed == 0
	mayCome := expected || peerMayHave
	if gap && mayCome {
		return false
	}
	if gap && (o.met || d.isRecent(now, o)) {
		d.search.askAll(o.ref, o.gaps())
	}
	o.lost = 0
	return true
}

// gaps returns the writes that are missing before the last known one.
func (o *origin) gaps() runs {
	all := wire.Run{After: o.known[0].After, To: o.known.top()}
	if o.start != 0 && !o.begun {
		all.After = min(all.After, o.start)
	}
	return runs{all}.without(nil, o.known)
}

// isRecent reports whether an origin has a write that is younger than settledAfter.
func (d *order) isRecent(now member.Time, o *origin) bool {
	since := d.clock.wall(now).Millis() - settledAfter.Milliseconds()
	for e := range o.log.from(0) {
		if e.time.Millis() > since {
			return true
		}
	}
	return false
}

// onRestore lets the gaps count whose search a restart may have cut short.
func (d *order) onRestore(now member.Time) {
	for _, o := range d.context.origins {
		if len(o.known) > 1 && d.isRecent(now, o) {
			d.watch(now, o)
			d.broken = true
		}
	}
}

// hasGap reports whether a write of an origin is known and an earlier one is not, and whether the writer is alive.
func (d *order) hasGap(o *origin) (gap, alive bool) {
	if len(o.known) == 0 || o.epoch == wire.PastEpoch {
		return false, false
	}
	start, alive := d.cfg.Start(o.id, o.epoch)
	o.start = cmp.Or(start, o.start)
	knowsStart := alive || o.start != 0
	lacksFirst := knowsStart && !o.begun && o.known[0].After > o.start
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
	at := d.search.deadline()
	if len(d.open) > 0 {
		at = min(at, d.open[len(d.open)-1].lost)
	}
	for _, s := range d.waiting {
		at = min(at, s.due())
	}
	return at
}
