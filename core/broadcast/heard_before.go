package broadcast

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// A node that starts again may know which broadcasts it had heard before ([Config.Heard]). Then it
// acts as a member that was away, and not as a new one, which ignores all earlier broadcasts: it
// gets those that others still keep, reports the rest as missed, and delivers none twice.
//
// A crash loses the messages that subscribers have not read. Reporting how many would take a disk write for each
// message.
//
// The list is a [wire.Heard]. If it has the flag Baseline, it includes ended epochs and those of
// this node, and the floor of an entry is how many broadcasts are still to be reported as missed.
// Earlier releases write it without these, and read only the first entry of each member.

// Unread returns how many broadcasts of a member's epoch were delivered, and have not reached the application.
type Unread func(member.NodeID, member.Epoch) uint64

// AppendHeardBefore appends which broadcasts were heard, for [Config.Heard] when
// this node starts again. The latest epochs come first.
func (dg *digests) AppendHeardBefore(b []byte, unread Unread) []byte {
	if dg.met == member.Never && !dg.recalled {
		return b // nothing is owed to a node that has never been a member
	}
	origins := slices.SortedFunc(slices.Values(dg.heard.origins), func(a, b *origin) int {
		return b.life().Compare(a.life())
	})
	d, ended := dg.links.msg.digest.Begin(), &dg.heard.ended
	next := ended.Len() - 1
	missed := func(l dedup.Life) uint64 { return dg.unreported[l] + unread(l.ID, l.Epoch) }
	addEnded := func(after dedup.Life) {
		for ; next >= 0 && ended.At(next).Compare(after) > 0; next-- {
			e := ended.At(next)
			d.AddEntry(&wire.HeardEntry{Origin: e.ID, Epoch: e.Epoch, Floor: min(missed(e.Life), e.Last), Base: e.Last})
		}
	}
	for _, o := range origins {
		addEnded(o.life())
		if o.Top() > 0 {
			done, lost := o.delivered(missed(o.life()))
			d.Add(o.life(), &done, lost)
		}
	}
	addEnded(dedup.Life{})
	return d.Message(wire.Heard{Baseline: true}).AppendBody(b)
}

// delivered returns a copy of an origin's set that has only the broadcasts that must not come again.
// Ordered ones that wait for earlier ones are not among them. The gaps are given up if the rest is
// scattered, or if more are missed than fit into the floor. lost is the missed ones and those given up.
func (o *origin) delivered(missed uint64) (done dedup.Set, lost uint64) {
	var held []uint64
	for b := o.oldest; b != nil && o.held > 0; b = b.next {
		if b.ordered && !b.delivered && b.seq > o.Base() {
			held = append(held, b.seq)
		}
	}
	done = o.Without(held)
	lost = missed
	if !done.FitsDigest() || missed > done.Base() {
		for hole, ok := done.NextHole(0, o.Top()); ok; hole, ok = done.NextHole(hole.To, o.Top()) {
			lost += hole.To - hole.After
		}
		done.StartAt(o.Top())
	}
	return done, lost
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
	for e := (wire.HeardEntry{}); before.Next(&e); {
		dg.heard.restore(now, &e)
		if dg.partial != nil {
			dg.partial[e.Origin] = e.Epoch
		} else if e.Floor > 0 {
			dg.unreported[dedup.Life{Epoch: e.Epoch, ID: e.Origin}] = e.Floor
		}
	}
}

// reportGaps reports the broadcasts as missed that were given up when the list was written. It is
// called when a member arrives, since the application has subscribed by then.
func (dg *digests) reportGaps() {
	if dg.unreported == nil {
		return
	}
	for _, l := range slices.SortedFunc(maps.Keys(dg.unreported), dedup.Life.Compare) {
		dg.intake.miss(l, dg.unreported[l])
	}
	dg.unreported = nil
}

// restore adds an entry of the list. The latest epoch of each member counts as its present one,
// until the member table says otherwise.
func (h *heard) restore(now member.Time, e *wire.HeardEntry) {
	l, own := dedup.Life{Epoch: e.Epoch, ID: e.Origin}, e.Origin == h.cfg.ID
	switch o := h.index[e.Origin]; {
	case own && e.Epoch == h.cfg.Epoch, o != nil && o.epoch == e.Epoch:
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
