package swim

import (
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// eachRandom calls visit for k distinct random members for which accept returns true, or for
// all of them if there are fewer. It never visits this node. It draws members at random. If
// accept rejects most of them, as in a table full of dead members, it goes through the table
// instead.
func (t *table) eachRandom(k int, accept func(*entry) bool, visit func(*entry)) {
	all := t.entries
	t.drawn = t.drawn[:0]
	if len(all)-1 <= 2*k {
		t.walkRandom(k, accept, visit)
		return
	}
	for tries := 4*k + 16; k > 0 && tries > 0; tries-- {
		e := all[1+draw.Below(t.cfg.Rand, len(all)-1)]
		if !slices.Contains(t.drawn, e) && accept(e) {
			t.drawn = append(t.drawn, e)
			visit(e)
			k--
		}
	}
	if k > 0 {
		t.walkRandom(k, accept, visit)
	}
}

// walkRandom visits members not yet drawn in this pass, from a random place on.
func (t *table) walkRandom(k int, accept func(*entry) bool, visit func(*entry)) {
	all := t.entries
	start := draw.Below(t.cfg.Rand, len(all))
	for i := range all {
		if k == 0 {
			return
		}
		if e := all[(start+i)%len(all)]; e != t.self && !slices.Contains(t.drawn, e) && accept(e) {
			visit(e)
			k--
		}
	}
}

// Anybody returns a random member that is not gone; false if there is none.
func (t *table) Anybody() (effect.Contact, bool) {
	var one [1]effect.Contact
	if found := t.Contacts(one[:0], 1); len(found) > 0 {
		return found[0], true
	}
	return effect.Contact{}, false
}

// Contacts appends up to k distinct random members that are not gone.
func (t *table) Contacts(dst []effect.Contact, k int) []effect.Contact {
	t.eachRandom(k, func(e *entry) bool { return !e.state.Gone() }, func(e *entry) {
		dst = append(dst, effect.Contact{ID: e.ID(), Addr: e.Addr()})
	})
	return dst
}

// AppendLive appends the contact of each member that is alive or suspect, this node excepted,
// ordered by ID.
func (t *table) AppendLive(dst []effect.Contact) []effect.Contact {
	for _, e := range t.live {
		if e != t.self {
			dst = append(dst, effect.Contact{ID: e.ID(), Addr: e.Addr()})
		}
	}
	return dst
}

// AppendNamed appends the contacts of the members that have one of the given names and are not
// gone, this node excepted. It returns false, and appends nothing, if any of the names belongs to
// no live member: a broadcast is kept for one that returns.
func (t *table) AppendNamed(dst []effect.Contact, names []string) ([]effect.Contact, bool) {
	for _, name := range names {
		if e := t.holder(member.Name(name)); e == nil || (e != t.self && e.state.Gone()) {
			return dst, false
		}
	}
	for _, e := range t.live {
		if e != t.self && slices.Contains(names, string(e.Name())) {
			dst = append(dst, effect.Contact{ID: e.ID(), Addr: e.Addr()})
		}
	}
	return dst, true
}

// Others yields the ID and the state of each other member that is alive or suspect, ordered by ID.
func (t *table) Others() iter.Seq2[member.NodeID, member.State] {
	return func(yield func(member.NodeID, member.State) bool) {
		for _, e := range t.live {
			if e != t.self && !yield(e.ID(), e.state) {
				return
			}
		}
	}
}
