package facts

import (
	"iter"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/sketch"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// audit finds entries that should have been deleted. Normally ranges bring all deletions that a
// node lacks. But a deletion is forgotten once all members have seen it, and a node that was away
// may still have the value. So two nodes compare the sets of their entries. They use sketches,
// whose size depends on the difference and not on the sets:
//
//	A  gist     the beginning of A's sketch
//	B  sketch   as much of B's sketch as seems necessary; A asks for more with sketch-want
//	A  dots     which entries of B are dead, and which entries only A has
//	B  dots     which of the latter are dead
//
// If the gist is enough to find the difference, B sends the dots at once, with an empty sketch. A
// dead write stays dead, and is dead on every node. So it does no harm if these messages are lost,
// late or repeated.
//
// Sketches are used only here, because vectors are far cheaper for missing writes, unless thousands of writers have
// made one write each. Fingerprints of ranges would need about eight times the bytes of a sketch when few entries
// differ, and a tree on each node. A Bloom filter in front of the sketch (arXiv 2510.27614) grows with the whole store,
// so it pays only when very many entries differ.
type audit struct {
	cfg     *Config
	own     *own
	keys    *keys
	context *context
	readers *readers
	writer  *writer

	due            bool            // writes became known without a record, so some entries here may be dead
	repeats        int             // how many further audits are wanted for the sake of values with a TTL; see doubtExpiring
	awaitsVerdicts bool            // the audit that runs only follows the questions of the last one; see onSketch
	silent         member.Time     // while an audit is due, vectors are not answered before this time
	peer           effect.Peer     // the peer of the audit that runs
	until          member.Time     // when to stop waiting for its answer
	decoder        *sketch.Decoder // has what arrived of its sketch; nil while no audit runs

	divergence divergence

	asker   member.NodeID // the last peer that was sent a part of the sketch
	askedAt member.Time
	asked   uint64 // the end of that part
}

const (
	// auditPatience is how long an answer may take before another peer is asked.
	auditPatience = 2 * time.Second
	// silenceMax is how long a node that may have dead entries answers no vectors, so that it does
	// not spread those entries. After that it answers again, since the node that knew which entries
	// are dead may be gone.
	silenceMax = 10 * time.Second
	// auditRepeats is enough for one node that knows of a deletion to reach thousands that do not, as in any push-pull gossip.
	auditRepeats = 16
	// sketchPart is the most symbols in one message: three quarters of a frame.
	sketchPart = wire.FrameMax * 3 / 4 / sketch.SymbolSize
	// symbolsFree is how many symbols any peer may ask for: 8 kB. If there are many entries, it may
	// ask for more.
	symbolsFree = 256
	// gistHead is the size of the envelope of a gist.
	gistHead = 4
)

// schedule makes an audit due. It begins with the next peer that knows the same writes.
func (a *audit) schedule(now member.Time) {
	a.doubtExpiring()
	if !a.due {
		a.due, a.silent = true, now.Add(silenceMax)
	}
}

// doubtExpiring asks for audits with the next peers if this node holds values with a TTL. One audit can miss a dead entry, since its
// peer may have been away too, and its verdicts may be lost. The content root then reveals other values, but it does not cover these.
func (a *audit) doubtExpiring() {
	if len(a.keys.expiries.heap) > 0 {
		a.repeats = auditRepeats
	}
}

// silences reports whether this node must not answer vectors, since it may have dead entries.
func (a *audit) silences(now member.Time) bool { return a.due && now < a.silent }

// start begins an audit with a peer, unless this node waits for the answer of another one.
func (a *audit) start(now member.Time, with effect.Peer) {
	if now < a.until {
		return
	}
	a.peer, a.until, a.decoder = with, now.Add(auditPatience), new(sketch.Decoder)
	a.keys.sketch.Grow(symbolsFree, a.keys.items())
	a.cfg.Out.Open(with.ID, with.Addr, with.Lane)
	a.cfg.Out.Add(&wire.Gist{Gist: a.keys.sketch.AppendGist(nil, a.cfg.PayloadMax-gistHead)})
}

// end ends an audit whose difference has been found.
func (a *audit) end(now member.Time) {
	if a.due { // its verdicts may still be on their way
		a.divergence.expect(now)
	}
	a.until, a.due, a.decoder = now, false, nil
	a.repeats, a.awaitsVerdicts = max(a.repeats-1, 0), false
}

// onGist answers with the difference if the gist is enough to find it, and otherwise with as much
// of the sketch as is necessary.
func (a *audit) onGist(now member.Time, from effect.Peer, m *wire.Gist) {
	var d sketch.Decoder
	if d.AddGist(m.Gist) != nil {
		return
	}
	a.keys.sketch.Grow(symbolsFree, a.keys.items())
	diff, need := d.Decode(a.keys.sketch)
	if need > 0 {
		a.sendSymbols(now, from, &wire.SketchWant{Count: uint64(need)})
		return
	}
	a.resolve(now, from, &diff)
	// The empty sketch ends the audit of the peer, so it goes into the same packet as the dots.
	if !a.cfg.Out.Reopen(from.ID, from.Addr, from.Lane) {
		a.cfg.Out.Open(from.ID, from.Addr, from.Lane)
	}
	a.cfg.Out.Add(&wire.Sketch{})
}

// wantSymbols asks the peer for more of its sketch.
func (a *audit) wantSymbols(count int) {
	d, to := a.decoder, a.peer
	a.cfg.Out.Open(to.ID, to.Addr, to.Lane)
	a.cfg.Out.Add(&wire.SketchWant{From: uint64(d.Len()), Mark: uint64(d.Mark()), Count: uint64(min(count, sketchPart))})
}

// sendSymbols sends a part of the sketch. If a packet asks for the same part several times, it is
// sent once, since requests are small and answers are large.
func (a *audit) sendSymbols(now member.Time, from effect.Peer, m *wire.SketchWant) {
	if a.asker == from.ID && a.askedAt == now && m.From < a.asked {
		return
	}
	a.asker, a.askedAt, a.asked = from.ID, now, m.From+m.Count
	a.keys.sketch.Grow(min(int(m.From+m.Count), max(symbolsFree, 4*a.keys.sketch.Items())), a.keys.items())
	run := a.keys.sketch.AppendRun(nil, int(m.From), sketch.Mark(m.Mark), int(min(m.Count, sketchPart)))
	a.cfg.Out.Open(from.ID, from.Addr, from.Lane)
	a.cfg.Out.Add(&wire.Sketch{Run: run})
}

// onSketch handles a part of the peer's sketch.
func (a *audit) onSketch(now member.Time, from effect.Peer, m *wire.Sketch) {
	if now >= a.until || from.ID != a.peer.ID {
		return
	}
	if len(m.Run) == 0 { // the peer has found the difference
		a.end(now)
		return
	}
	had := a.decoder.Len()
	if a.decoder.Add(m.Run) != nil {
		a.until = now
		return
	}
	a.keys.sketch.Grow(a.decoder.Len(), a.keys.items())
	diff, need := a.decoder.Decode(a.keys.sketch)
	switch {
	case need == 0:
		a.resolve(now, from, &diff)
	case need <= sketch.SymbolsMax && a.decoder.Len() > had:
		a.until = now.Add(auditPatience)
		a.wantSymbols(need - a.decoder.Len())
		return
	default: // the difference is too large for a sketch: ask about all entries
		a.sendDots(from, wire.FateUnknown, a.inDoubt(a.keys.items()))
	}
	// Readers wait for the verdicts, but a peer that finds nothing dead sends none. Its answer to another audit comes after them.
	hasAsked := need > 0 || len(diff.Ours) > 0
	if hasAsked && a.readers.order.skipped && !a.awaitsVerdicts {
		a.until, a.awaitsVerdicts = now, true
		a.start(now, from)
		return
	}
	a.end(now)
}

// resolve asks the peer which of the entries that only this node has are dead. It tells the peer
// which of the entries that only the peer has are dead.
func (a *audit) resolve(now member.Time, peer effect.Peer, diff *sketch.Difference) {
	a.sendDots(peer, wire.FateUnknown, a.inDoubt(slices.Values(diff.Ours)))
	a.sendDead(now, peer, slices.Values(diff.Theirs))
}

// sendDead tells a peer which of the writes that it holds are dead.
func (a *audit) sendDead(now member.Time, to effect.Peer, items iter.Seq[sketch.Item]) {
	a.sendDots(to, wire.FateDead, func(yield func(sketch.Item) bool) {
		for item := range items {
			if ref, seq := writeOf(item); a.own.doubts.suspendsAudit(now, ref, seq) {
				continue
			}
			if a.context.dead(writeOf(item)) && !yield(item) {
				return
			}
		}
	})
	for item := range items {
		if e := a.context.replacedTooLate(writeOf(item)); e != nil {
			a.writer.repeat(now, e, e.time+1)
		}
	}
}

// inDoubt returns the writes to ask a peer about: the given ones and, if their epoch is closed, the
// write that stands for that epoch in the writer's past (see past.go). A peer that knows only the
// past can then answer that all writes of the epoch are dead.
func (a *audit) inDoubt(items iter.Seq[sketch.Item]) iter.Seq[sketch.Item] {
	return func(yield func(sketch.Item) bool) {
		for item := range items {
			if !yield(item) {
				return
			}
			ref, _ := writeOf(item)
			if o := a.context.byRef[ref]; o != nil && o.closed && !yield(itemOf(&Entry{origin: a.context.pastOf(o.id), seq: uint64(o.epoch)})) {
				return
			}
		}
	}
}

// sendDots sends a list of writes, if there are any.
func (a *audit) sendDots(to effect.Peer, fate wire.Fate, items iter.Seq[sketch.Item]) {
	var byRef map[wire.Ref]runs
	var refs []wire.Ref
	for item := range items {
		ref, seq := writeOf(item)
		if seq == 0 || seq > wire.SeqMax { // no node numbers a write like that: the sketch was forged
			continue
		}
		if byRef == nil {
			byRef = make(map[wire.Ref]runs)
		}
		all, known := byRef[ref]
		if !known {
			refs = append(refs, ref)
		}
		all.add(wire.Run{After: seq - 1, To: seq})
		byRef[ref] = all
	}
	slices.Sort(refs)
	var list []byte
	out := a.cfg.Out
	send := func() {
		if len(list) > 0 {
			m := wire.Dots{Fate: fate}
			m.SetList(list)
			if !out.Reopen(to.ID, to.Addr, to.Lane) || out.Last().Size()+len(list) > wire.FrameTarget {
				out.Open(to.ID, to.Addr, to.Lane)
			}
			out.Add(&m)
		}
		list = list[:0]
	}
	for _, ref := range refs {
		for part := range slices.Chunk(byRef[ref], wire.RunsMax) {
			if list = appendVector(list, ref, part); len(list) >= wire.FrameTarget {
				send()
			}
		}
	}
	send()
}

// onDots handles a list of writes. Either the peer asks which of them are dead, or it says that
// they are.
func (a *audit) onDots(now member.Time, from effect.Peer, m *wire.Dots) {
	if m.Empty() {
		return
	}
	if m.Fate == wire.FateUnknown {
		a.sendDead(now, from, func(yield func(sketch.Item) bool) {
			a.context.eachDot(*m, func(o *origin, seq uint64) bool { return yield(itemOf(&Entry{origin: o, seq: seq})) })
		})
		return
	}
	a.context.eachDot(*m, func(o *origin, seq uint64) bool {
		if e := o.log.get(seq); e != nil {
			a.onVerdict(now, from.ID, e)
		} else if closed := a.context.closedOrigin(o, seq); closed != nil {
			for e := range closed.log.from(0) {
				a.onVerdict(now, from.ID, e)
			}
		}
		return true
	})
}

// onVerdict deletes a value that a peer has called dead, or writes it again if nobody may have deleted it.
// It keeps its time then, so a deletion still wins.
func (a *audit) onVerdict(now member.Time, from member.NodeID, e *Entry) {
	ownLease := e.Leased() && e.origin == a.own.origin
	switch {
	case !a.keys.holds(e), e.Deleted(), ownLease && a.own.muted:
	case ownLease && a.own.mayRenew(now, e.seq): // a node that had forgotten this one has ended it
		a.writer.repeat(now, e, e.time)
	case a.own.doubts.suspendsAudit(now, e.origin.ref, e.seq):
	default:
		a.readers.hold(now, from) // the key may hold another value elsewhere, which is still on its way
		a.keys.deleteDead(e)
		if !a.due {
			a.divergence.onDead(now, from, e, a.context.hash)
		}
	}
}
