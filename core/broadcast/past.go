package broadcast

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// past holds broadcasts that a member published in earlier epochs. This node may lack some of them
// if it was cut off when the member restarted, or if it hears of them late. Other members keep
// and send these broadcasts like any others.
type past struct {
	id member.NodeID
	// since is the latest epoch, before the present one, in which this node knew the member.
	// Broadcasts of earlier epochs are ignored.
	since   member.Epoch
	until   member.Time // when the past is forgotten
	origins []*origin   // one for each earlier epoch of which this node has heard
}

const (
	// pastWindows is how long a past is kept, as a multiple of Timing.Window: one window in which
	// other members still keep the broadcasts, and one in which this node asks for them.
	pastWindows = 2
	// pastEpochs is the most epochs in one past, and pastsMax the most pasts. Missing broadcasts of
	// further epochs and members are not asked for.
	pastEpochs = 8
	pastsMax   = 4096
)

// onEpoch is [Machine.EpochBegan].
func (h *heard) onEpoch(now member.Time, id member.NodeID, former, epoch member.Epoch) {
	o := h.index[id]
	switch {
	case o != nil && o.epoch < epoch && (o.epoch == former || !o.forgotten):
		if o.forgotten {
			h.recall(o)
		}
		h.retire(now, o)
	case former != 0 && former < epoch:
		h.pastOf(now, id, former)
	}
}

// pastOf returns the past of a member, and makes one if there is none; nil if there is no room.
func (h *heard) pastOf(now member.Time, id member.NodeID, since member.Epoch) *past {
	until := now.Add(pastWindows * h.cfg.Timing.Window)
	for _, p := range h.pasts {
		if p.id == id {
			p.until = until
			return p
		}
	}
	if len(h.pasts) == pastsMax {
		return nil
	}
	p := &past{id: id, since: since, until: until}
	h.pasts = append(h.pasts, p)
	return p
}

// retire moves an origin whose epoch has ended to the past of its member.
func (h *heard) retire(now member.Time, o *origin) {
	delete(h.index, o.id)
	h.intake.deliverHeld(now, o) // otherwise these broadcasts would be delivered after those of the next epoch
	if p := h.pastOf(now, o.id, o.epoch); p != nil && len(p.origins) < pastEpochs {
		p.origins = append(p.origins, o)
		return
	}
	h.end(now, o)
}

// end removes an origin whose epoch has ended, and remembers its last number.
func (h *heard) end(now member.Time, o *origin) {
	h.intake.clear(now, o)
	h.ended.add(o)
	h.origins = without(h.origins, o)
}

// former returns the origin for an earlier epoch of a member; nil if its broadcasts are ignored.
func (h *heard) former(id member.NodeID, epoch, present member.Epoch) *origin {
	i := slices.IndexFunc(h.pasts, func(p *past) bool { return p.id == id })
	if i < 0 {
		return nil
	}
	p := h.pasts[i]
	j := slices.IndexFunc(p.origins, func(o *origin) bool { return o.epoch == epoch })
	if j < 0 {
		if epoch < p.since || epoch > present || len(p.origins) == pastEpochs {
			return nil
		}
		j = len(p.origins)
		o := &origin{id: id, epoch: epoch}
		p.origins = append(p.origins, o)
		h.origins = append(h.origins, o)
	}
	o := p.origins[j]
	o.overtaken = h.index[id] != nil && h.index[id].orderedSeen
	return o
}

// tickPasts ends the pasts that are due. Broadcasts that are still missing then are reported as
// missed.
func (h *heard) tickPasts(now member.Time) {
	h.endPasts(now, func(p *past) bool { return now >= p.until })
}

// endPasts ends the pasts for which over returns true.
func (h *heard) endPasts(now member.Time, over func(*past) bool) {
	left := h.pasts[:0]
	for _, p := range h.pasts {
		if !over(p) {
			left = append(left, p)
			continue
		}
		for _, o := range p.origins {
			if !o.complete() {
				h.intake.giveUp(now, o, o.top)
			}
			h.end(now, o)
		}
	}
	clear(h.pasts[len(left):])
	h.pasts = left
}

// pastsEnd returns when the next past ends.
func (h *heard) pastsEnd() member.Time {
	at := member.Never
	for _, p := range h.pasts {
		at = min(at, p.until)
	}
	return at
}

// endings holds the last numbers of epochs that have ended. Members that were away get them, so that
// they can tell how many broadcasts they have missed.
type endings struct {
	list []ending
	next int // when the list is full, the one at next is replaced
}

// ending is the last number of an epoch that has ended.
type ending struct {
	id     member.NodeID
	epoch  member.Epoch
	last   uint64
	cameAt member.Time // when the last broadcast came
}

// endingsMax bounds the ended epochs whose last numbers are remembered, at 48 B each.
const endingsMax = 4096

// add remembers the last number of an origin whose epoch has ended.
func (es *endings) add(o *origin) {
	if o.base == 0 || o.cameAt == 0 {
		return
	}
	e := ending{o.id, o.epoch, o.base, o.cameAt}
	if len(es.list) < endingsMax {
		es.list = append(es.list, e)
		return
	}
	es.list[es.next] = e
	es.next = (es.next + 1) % endingsMax
}
