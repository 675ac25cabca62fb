package broadcast

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A node that starts again may know which broadcasts it had heard before ([Config.Heard]). Then it
// acts as a member that was away, and not as a new one, which ignores all earlier broadcasts: it
// gets those that others still keep, reports the rest as missed, and delivers none twice.
//
// The list is a [wire.Heard]. If it has the flag Baseline, it includes ended epochs and those of
// this node, and the floor of an entry is how many broadcasts are still to be reported as missed.
// Earlier releases write it without these, and read only the first entry of each member.
//
// The latest epoch of another member may have further entries. Those with runs continue the
// first. If broadcasts are missing, two entries without runs follow: the last number that exists, and the last one
// whose loss is not to be reported.

// Unread says which broadcasts of a member's epoch were delivered, and have not reached the application.
type Unread struct {
	Seqs []uint64 // to be fetched again; those that cannot be are reported as missed
	Lost uint64   // how many others are to be reported as missed
	// Covered is the last number that a report to the application has stood for. Up to it, no loss is reported again.
	Covered uint64
}

// EachLast calls visit with the last known number of each origin, and the last that this run has given up, or 0.
func (dg *digests) EachLast(visit func(id member.NodeID, epoch member.Epoch, known, missed uint64)) {
	for _, o := range dg.heard.origins {
		visit(o.id, o.epoch, o.Top(), o.missed)
	}
}

// AppendHeardBefore appends which broadcasts were heard, for [Config.Heard] when
// this node starts again. The latest epochs come first.
func (dg *digests) AppendHeardBefore(b []byte, unread func(member.NodeID, member.Epoch) Unread) []byte {
	if dg.met == member.Never && !dg.recalled {
		return b // nothing is owed to a node that has never been a member
	}
	origins := slices.SortedFunc(slices.Values(dg.heard.origins), func(a, b *origin) int {
		return b.life().Compare(a.life())
	})
	d, ended := dg.links.msg.digest.Begin(), &dg.heard.ended
	next := ended.Len() - 1
	unreadOf := func(l dedup.Life) Unread {
		u := unread(l.ID, l.Epoch)
		u.Lost += dg.unreported[l]
		return u
	}
	listed := map[member.NodeID]bool{dg.cfg.ID: true} // a node never takes its own broadcasts
	addEnded := func(after dedup.Life) {
		for ; next >= 0 && ended.At(next).Compare(after) > 0; next-- {
			e := ended.At(next)
			u := unreadOf(e.Life).keep(func(uint64) bool { return false })
			d.AddEntry(&wire.HeardEntry{Origin: e.ID, Epoch: e.Epoch, Floor: min(u.Lost, e.Last), Base: e.Last})
			listed[e.ID] = true
		}
	}
	for _, o := range origins {
		addEnded(o.life())
		if o.Top() > 0 {
			o.save(d, unreadOf(o.life()), !listed[o.id])
			listed[o.id] = true
		}
	}
	addEnded(dedup.Life{})
	return d.Message(wire.Heard{Baseline: true}).AppendBody(b)
}

// keep returns u with only the broadcasts that can be fetched again. It counts the others as lost.
func (u Unread) keep(canFetch func(seq uint64) bool) Unread {
	all := u.Seqs
	u.Seqs = nil
	for _, seq := range all {
		if canFetch(seq) {
			u.Seqs = append(u.Seqs, seq)
		} else if seq > u.Covered {
			u.Lost++
		}
	}
	return u
}

// save adds the broadcasts of an origin to the list that must not come again. Unread ones are not among them, and nor are
// ordered ones that wait for earlier ones. isLatest says that the origin may have further entries. The gaps are given up
// if the rest does not fit, or if more are missed than fit into the floor.
func (o *origin) save(d *dedup.Digest, u Unread, isLatest bool) {
	u.Covered = min(max(u.Covered, o.excused), o.Top())
	u = u.keep(func(seq uint64) bool { return isLatest && o.Has(seq) && o.Top()-seq < dedup.AheadMax })
	for b := o.oldest; b != nil && o.held > 0; b = b.next {
		if b.ordered && !b.delivered && b.seq > o.Base() {
			u.Seqs = append(u.Seqs, b.seq)
		}
	}
	done := o.Without(u.Seqs)
	if fits := isLatest || done.FitsDigest(); !fits || u.Lost > done.Base() {
		for hole, ok := done.NextHole(0, o.Top()); ok; hole, ok = done.NextHole(hole.To, o.Top()) {
			u.Lost += hole.To - hole.After
		}
		done.StartAt(o.Top())
	}
	d.AddWhole(o.life(), &done, u.Lost)
	if isLatest && !done.Complete() {
		d.AddEntry(&wire.HeardEntry{Origin: o.id, Epoch: o.epoch, Base: done.Top()})
		d.AddEntry(&wire.HeardEntry{Origin: o.id, Epoch: o.epoch, Base: u.Covered})
	}
}

// restore marks the broadcasts as heard that this node had heard before it was restarted.
func (dg *digests) restore(now member.Time, encoded []byte) {
	before := new(wire.Heard)
	if len(encoded) == 0 || before.Decode(encoded) != nil {
		return
	}
	dg.recalled, dg.unreported = true, make(map[dedup.Life]uint64)
	if !before.Baseline {
		dg.partial = make(map[member.NodeID]member.Epoch)
	}
	var topped *origin // the last one whose last number was read
	for e := (wire.HeardEntry{}); before.Next(&e); {
		if o := dg.heard.index[e.Origin]; o != nil && o.epoch == e.Epoch { // a further entry
			switch {
			case dedup.TopOf(&e) > e.Base:
				o.LoadRuns(&e)
			case o != topped:
				o.RaiseTop(min(e.Base, o.Base()+dedup.AheadMax))
				topped = o
			default:
				o.excused = e.Base
			}
			continue
		}
		dg.heard.restore(now, &e)
		if dg.partial != nil {
			dg.partial[e.Origin] = e.Epoch
		} else if e.Floor > 0 {
			dg.unreported[dedup.Life{Epoch: e.Epoch, ID: e.Origin}] = e.Floor
		}
	}
}

// reportGaps reports the broadcasts as missed that were given up when the list was written, and begins to fetch
// the missing ones. It is called when a member arrives, since the application has subscribed by then.
func (dg *digests) reportGaps(now member.Time) {
	if dg.unreported == nil {
		return
	}
	for _, l := range slices.SortedFunc(maps.Keys(dg.unreported), dedup.Life.Compare) {
		dg.intake.miss(l, dg.unreported[l])
	}
	dg.unreported = nil
	for _, o := range dg.heard.origins {
		dg.repairs.expect(now, o, o.Top())
	}
}

// restore adds an entry of the list. The latest epoch of each member counts as its present one,
// until the member table says otherwise.
func (h *heard) restore(now member.Time, e *wire.HeardEntry) {
	l, own := dedup.Life{Epoch: e.Epoch, ID: e.Origin}, e.Origin == h.cfg.ID
	switch o := h.index[e.Origin]; {
	case own && e.Epoch == h.cfg.Epoch:
	case o == nil && !own:
		h.index[e.Origin] = h.take(l)
		h.index[e.Origin].startWith(e, now)
	case dedup.TopOf(e) == e.Base:
		h.ended.Add(dedup.Ending{Life: l, Last: e.Base, CameAt: now})
	default:
		o = h.take(l)
		o.startWith(e, now)
		h.addPast(now, o)
	}
}

// retireStrangers moves the origins to the pasts that the member table does not have in their epochs.
func (h *heard) retireStrangers(now member.Time) {
	for _, o := range slices.Clone(h.origins) {
		if epoch, known := h.epochOf(o.id); h.index[o.id] == o && (!known || epoch != o.epoch) {
			h.retire(now, o)
		}
	}
}

// mayHaveHeard reports whether this node may have delivered the broadcasts of an entry before its
// restart without knowing it, since an earlier release has left ended epochs out of its list. That
// matters until no member keeps these broadcasts any more.
func (dg *digests) mayHaveHeard(now member.Time, e *wire.HeardEntry) bool {
	if dg.met != member.Never && now.Sub(dg.met) > dg.cfg.Timing.Window {
		dg.partial = nil
	}
	if dg.partial == nil {
		return false
	}
	if saved, found := dg.partial[e.Origin]; found {
		return e.Epoch < saved
	}
	present, known := dg.epochOf(e.Origin)
	return !known || e.Epoch < present
}
