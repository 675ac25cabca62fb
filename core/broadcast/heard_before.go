package broadcast

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// A node that starts again may know which broadcasts it had heard before ([Config.Heard]). Then it
// acts as a member that was away, and not as a new one, which ignores all earlier broadcasts: it
// gets those that others still keep, reports the rest as missed, and delivers none twice.
//
// The list is a [wire.Heard]. If it has the flag Baseline, it includes ended epochs and those of
// this node. Earlier releases write it without these, and read only the first entry of each member.

// appendHeardBefore is [Machine.AppendHeardBefore]. The latest epochs come first.
func (dg *digests) appendHeardBefore(b []byte) []byte {
	origins := slices.SortedFunc(slices.Values(dg.heard.origins), func(a, b *origin) int {
		return life{b.epoch, b.id}.compare(life{a.epoch, a.id})
	})
	d, ended := dg.links.msg.digest.begin(), dg.heard.ended
	addEnded := func(after life) {
		for ; len(ended) > 0 && ended[len(ended)-1].compare(after) > 0; ended = ended[:len(ended)-1] {
			e := &ended[len(ended)-1]
			d.addLast(e.id, e.epoch, e.last)
		}
	}
	for _, o := range origins {
		addEnded(life{o.epoch, o.id})
		switch {
		case o.top == 0:
		case o.scattered():
			d.addLast(o.id, o.epoch, o.top)
		default:
			d.add(o)
		}
	}
	addEnded(life{})
	return d.message(wire.Heard{Baseline: true}).AppendBody(b)
}

// scattered reports whether the heard broadcasts of an origin form more runs than an entry can
// hold. The gaps between them are then given up, so that nothing is delivered twice after the
// restart.
func (o *origin) scattered() bool {
	last := o.base
	for range runsTold + 1 {
		run, more := o.nextHeard(last)
		if !more {
			return false
		}
		last = run.To
	}
	return true
}

// restore marks the broadcasts as heard that this node had heard before it was restarted.
func (dg *digests) restore(now member.Time, encoded []byte) {
	before := new(wire.Heard)
	if len(encoded) == 0 || before.Decode(encoded) != nil {
		return
	}
	dg.recalled = true
	if !before.Baseline {
		dg.partial = make(map[member.NodeID]member.Epoch)
	}
	for e := (wire.HeardEntry{}); before.Next(&e); {
		dg.heard.restore(now, &e)
		if dg.partial != nil {
			dg.partial[e.Origin] = e.Epoch
		}
	}
}

// restore adds an entry of the list. The latest epoch of each member counts as its present one,
// until the member table says otherwise.
func (h *heard) restore(now member.Time, e *wire.HeardEntry) {
	l, own := life{e.Epoch, e.Origin}, e.Origin == h.cfg.ID
	switch o := h.index[e.Origin]; {
	case own && e.Epoch == h.cfg.Epoch, o != nil && o.epoch == e.Epoch:
	case o == nil && !own:
		h.index[e.Origin] = h.take(l)
		h.index[e.Origin].startWith(e, now)
	case topOf(e) == e.Base:
		h.ended.add(ending{l, e.Base, now})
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
	if dg.informed && now.Sub(dg.met) > dg.cfg.Timing.Window {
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
