package facts

import (
	"cmp"
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// expiries is a heap of entries, of which the first one expires first. Entries that no longer hold
// their key stay in the heap for a while, but are never more than about half of it.
type expiries struct {
	heap []*Entry
	most int // the size at which such entries are removed
}

func (h *expiries) push(e *Entry) {
	h.heap = append(h.heap, e)
	all := h.heap
	i := len(all) - 1
	for ; i > 0 && all[(i-1)/2].expires > e.expires; i = (i - 1) / 2 {
		all[i] = all[(i-1)/2]
	}
	all[i] = e
}

func (h *expiries) pop() *Entry {
	all := h.heap
	first, last := all[0], all[len(all)-1]
	all[len(all)-1] = nil
	all = all[:len(all)-1]
	h.heap = all
	if len(all) == 0 {
		return first
	}
	i := 0
	for {
		child := 2*i + 1
		if child+1 < len(all) && all[child+1].expires < all[child].expires {
			child++
		}
		if child >= len(all) || all[child].expires >= last.expires {
			all[i] = last
			return first
		}
		all[i] = all[child]
		i = child
	}
}

// next returns when the first entry expires, in milliseconds since 1970; false if there is none.
func (h *expiries) next() (at uint64, any bool) {
	if len(h.heap) == 0 {
		return 0, false
	}
	return h.heap[0].expires, true
}

// addExpiry adds an entry to the heap. If the heap is full, it first removes the entries that no
// longer hold their key.
func (k *keys) addExpiry(e *Entry) {
	h := &k.expiries
	if len(h.heap) >= h.most {
		h.heap = slices.DeleteFunc(h.heap, func(e *Entry) bool { return !k.holds(e) })
		slices.SortStableFunc(h.heap, func(a, b *Entry) int { return cmp.Compare(a.expires, b.expires) })
		h.most = max(2*len(h.heap), 64)
	}
	h.push(e)
}

// setVisibility sets the state of a new entry: whether it has expired, and whether its lease holds.
func (k *keys) setVisibility(now member.Time, e *Entry) {
	switch {
	case e.expires == 0:
	case k.clock.passed(now, e.expires):
		e.state |= expired
	default:
		k.addExpiry(e)
	}
	if e.Leased() {
		e.state |= k.leaseState(e.origin)
		e.origin.leases++
	}
}

// tickExpiries hides entries that have expired by the clock of this node.
func (k *keys) tickExpiries(now member.Time) {
	for len(k.expiries.heap) > 0 && k.clock.passed(now, k.expiries.heap[0].expires) {
		e := k.expiries.pop()
		if current, exists := k.Get(e.Key()); exists && current.is(e) {
			k.show(current, current.state|expired)
		}
	}
}

// expiresAt returns when tickExpiries has something to do.
func (k *keys) expiresAt() member.Time {
	if expires, any := k.expiries.next(); any {
		return k.clock.when(expires)
	}
	return member.Never
}

// expiredOf returns the values of an origin that have expired, and still hold their keys.
func (k *keys) expiredOf(o *origin) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		if k.expiredBytes == 0 || o.garbage == 0 {
			return
		}
		for e := range o.log.from(0) {
			if e.Expired() && k.holds(e) && !yield(e) {
				return
			}
		}
	}
}

// unexpire shows the values of an origin again whose time has not come, after the clock was set back.
func (k *keys) unexpire(now member.Time, o *origin) {
	for e := range k.expiredOf(o) {
		if !k.clock.passed(now, e.expires) {
			k.addExpiry(e)
			k.show(e, e.state&^expired)
		}
	}
}

// leaseState returns the state that the leases of an origin have: voided, or 0 if the writer is
// alive.
func (k *keys) leaseState(o *origin) state {
	if k.isAlive(o) {
		return 0
	}
	return voided
}

// isAlive reports whether the writer of an origin is alive in that epoch, as far as is known.
func (k *keys) isAlive(o *origin) bool {
	if o == k.own.origin {
		return true
	}
	return k.cfg.Alive != nil && k.cfg.Alive(o.id, o.epoch)
}

// judgeLeases shows or hides the leased entries of an origin, after its writer has gone or
// returned.
func (k *keys) judgeLeases(o *origin) {
	if o.leases == 0 {
		return
	}
	as := k.leaseState(o)
	for e := range o.log.from(0) {
		if e.Leased() && k.holds(e) {
			k.show(e, e.state&^voided|as)
		}
	}
}

// endLeases deletes the leased entries of an origin whose writer is gone for good.
func (k *keys) endLeases(o *origin) {
	if o.leases == 0 {
		return
	}
	for e := range o.log.from(0) {
		if e.Leased() && k.holds(e) {
			k.deleteDead(e)
		}
	}
	o.leases = 0
}
