package facts

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A machine that is resumed from a memory snapshot gives its writes dots that it has used before, and cannot see that. Peers
// drop those writes, and say that they have them. So a write is in doubt until it is verified that its dot was new: a peer has
// taken it as news, has lacked it, or has sent the same write back. Nothing confirms a write that is in doubt.
//
// If a peer has another write under such a dot, or knows a dot that this process has not used, there was a rollback. The
// node then repeats the writes in doubt in a new epoch. It also forgets their dots, so that it gets what those stand for elsewhere.
//
// A jump of the clock only prompts a check, and does not begin a new epoch. The jump may come after dots were reused,
// and a new epoch would fail all pending durable writes at each harmless adjustment.
//
// A rollback can go unnoticed if the peer never got the writes that were undone, if the epoch of the snapshot has been
// closed since, or if the node sees no pause and reuses a dot within about 5 s. A counter keeps the increments of only
// one of the two histories. A write that was in flight during the snapshot is repeated, and returns if its deletion is
// forgotten by then.

// doubt is the writes of this process in one epoch that are not verified: those after After, up to To.
type doubt struct {
	wire.Run
	origin *origin
	since  member.Time // when the first was made, or the one before it was verified
	asked  uint64      // To at the last read-back
	reused bool        // there was a rollback
}

// doubtYoung is too short for the members to replace a write and forget it without its writer.
const doubtYoung = time.Minute

func (d *doubt) isOpen() bool { return d.After < d.To }

func (d *doubt) isYoung(now member.Time) bool { return now.Sub(d.since) < doubtYoung }

func (d *doubt) onWrite(now member.Time, seq uint64) {
	if !d.isOpen() {
		d.since = now
	}
	d.To = seq
}

func (d *doubt) verify(now member.Time, upTo uint64) {
	if upTo > d.After && !d.reused {
		d.After, d.since = min(upTo, d.To), now
	}
}

// onKnown takes writes of the epoch that some node knows.
func (d *doubt) onKnown(now member.Time, known runs) {
	switch {
	case known.top() == wire.SeqMax: // the epoch is closed, so nothing can be found out
		d.verify(now, d.To)
	case known.has(d.To + 1):
		d.reused = true
	}
}

// onVector takes all writes of the epoch that a peer knows.
func (d *doubt) onVector(now member.Time, known runs) {
	d.onKnown(now, known)
	if len(known.both(runs{d.Run})) == 0 {
		d.verify(now, d.To)
	}
}

// onRange compares the writes that a peer has sent back with those of this node.
func (d *doubt) onRange(now member.Time, k *keys, r wire.Range) {
	claimed := decodeRuns(nil, r.Runs)
	d.onKnown(now, claimed)
	var recorded runs
	for it := (wire.Item{}); r.Next(&it); {
		if it.Origin == d.origin.id && it.Epoch == d.origin.epoch {
			recorded.add(wire.Run{After: it.Seq - 1, To: it.Seq})
			if e := d.origin.log.get(it.Seq); e != nil && e.contradicts(&it) {
				d.After, d.reused = min(d.After, it.Seq-1), true
			}
		}
		// A peer that has seen a write holds no earlier one of its key.
		e, exists := k.Get(string(it.Key))
		isClaimed := exists && e.origin == d.origin && e.seq > d.After && claimed.has(e.seq)
		if isClaimed && !it.Replaced && Time(it.Time) < e.time {
			d.reused = true
		}
	}
	for _, forgotten := range claimed.both(runs{d.Run}).without(nil, recorded) {
		for e := range d.origin.log.from(forgotten.After + 1) {
			if e.seq > forgotten.To {
				break
			}
			isTooNew := d.isYoung(now) || e.time > Time(r.Time)
			d.reused = d.reused || (isTooNew && k.holds(e))
		}
	}
	if claimed.has(d.After + 1) {
		d.verify(now, d.asked)
	}
}

// contradicts reports whether an item with the dot of an entry is another write. The record of a replaced write has no time.
func (e *Entry) contradicts(it *wire.Item) bool {
	haveTimes := e.time != 0 && it.Time != 0
	return e.Key() != string(it.Key) || (haveTimes && e.time != Time(it.Time))
}

// sample returns the first writes in doubt. Reused dots begin among them, unless the snapshot was taken in a burst.
func (d *doubt) sample(bytesMax int) wire.Run {
	sample, bytes := wire.Run{After: d.After, To: d.After + 1}, 0
	for e := range d.origin.log.from(d.After + 1) {
		bytes += len(e.text) + entryCost
		if bytes > bytesMax || e.seq > d.To {
			break
		}
		sample.To = e.seq
	}
	return sample
}

// doubts has one doubt for each earlier epoch that has writes in doubt, and last that of the present epoch. A store
// without [Config.Broadcast] has none, since nothing would verify its writes.
type doubts []doubt

// of returns the doubt about an origin; nil if there is none.
func (all doubts) of(ref wire.Ref) *doubt {
	for i := range all {
		if all[i].origin.ref == ref {
			return &all[i]
		}
	}
	return nil
}

// suspendsAudit reports whether an audit must leave a dot alone for now, since it may stand for another write at the peer.
func (all doubts) suspendsAudit(now member.Time, ref wire.Ref, seq uint64) bool {
	d := all.of(ref)
	return d != nil && d.isYoung(now) && seq > d.After && seq <= d.To
}

// Verified returns up to which number the writes of this node in its present epoch are known to have new dots.
func (s *Store) Verified() uint64 { return s.own.doubts.of(s.own.ref).After }

// Verify notes that the writes of this node up to one had new dots.
func (s *Store) Verify(now member.Time, upTo uint64) { s.own.doubts.of(s.own.ref).verify(now, upTo) }

// Doubt takes back the verification of the writes of this node that follow one.
func (s *Store) Doubt(after uint64) {
	d := s.own.doubts.of(s.own.ref)
	d.After = min(d.After, max(after, s.own.first))
}

// RolledBack reports whether the memory of this process was found to be rolled back in its present epoch.
func (s *Store) RolledBack() bool {
	d := s.own.doubts.of(s.own.ref)
	return d != nil && d.reused
}

// DoubtsEarlierEpoch reports whether writes are in doubt that this process has made before its present epoch.
func (s *Store) DoubtsEarlierEpoch() bool { return len(s.own.doubts) > 1 }

// ReadBack asks a peer for the first writes in doubt, by a vector that leaves them out. Every release answers that.
// It asks for up to bytesMax, and for one write at least.
func (s *Store) ReadBack(to effect.Peer, bytesMax int) {
	for i := range s.own.doubts {
		d := &s.own.doubts[i]
		if !d.isOpen() {
			continue
		}
		d.asked = d.To
		known := d.origin.known
		d.origin.known = known.without(nil, runs{d.sample(bytesMax)})
		s.exchange.sendVector(to, false, 1<<d.origin.ref.Slice())
		d.origin.known = known
	}
}

// SendBack answers a broadcast write whose dot is known here as another write, or without a record. So its writer learns of a
// rollback also from a member to which the broadcast is new.
func (s *Store) SendBack(peer func(member.NodeID) effect.Peer, body []byte) {
	var m wire.FactWrite
	if m.Decode(body) != nil {
		return
	}
	o := s.context.byRef[wire.RefOf(m.Origin, m.Epoch)]
	if o == nil || o.closed || !o.known.has(m.Seq) {
		return
	}
	if e := o.log.get(m.Seq); e != nil && !e.contradicts(&m.Item) {
		holder := s.keys.latestOf(e.Key())
		if holder == nil || holder.time >= Time(m.Time) {
			return
		}
	}
	a := answer{x: &s.exchange, to: peer(o.id), most: wire.FrameMax}
	a.add(o, runs{{After: m.Seq - 1, To: m.Seq}})
}

// Rewrite repeats the writes that a rollback has left in doubt, once this node is in a later epoch.
func (s *Store) Rewrite(now member.Time) {
	if !s.DoubtsEarlierEpoch() {
		return
	}
	isOver := func(d doubt) bool { return d.origin != s.own.origin && (d.reused || !d.isOpen()) }
	for _, d := range s.own.doubts {
		if isOver(d) && d.isOpen() {
			s.rewrite(now, d.origin, d.Run)
		}
	}
	s.own.doubts = slices.DeleteFunc(s.own.doubts, isOver)
}

// rewrite gives some writes new dots, and forgets their old ones. They keep their times, since the first of them may be from
// before the snapshot, and must not replace later writes.
func (s *Store) rewrite(now member.Time, o *origin, writes wire.Run) {
	isAmong := func(e *Entry) bool { return e.seq > writes.After && e.seq <= writes.To }
	for e := range o.log.from(writes.After + 1) {
		if isAmong(e) && s.keys.holds(e) {
			again := *e
			s.writer.publish(now, &again)
		}
	}
	if !o.closed {
		s.keys.drop(o, isAmong)
		s.context.know(o, o.known.without(nil, runs{writes}))
		s.keys.saved = nil // changes cannot say that a write has become unknown
	}
}
