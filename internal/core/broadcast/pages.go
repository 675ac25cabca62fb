package broadcast

import (
	"cmp"
	"slices"
)

// pages finds the kept broadcasts of one origin by number. They are sorted, and none is empty. Nearly all broadcasts
// are added to the last page and removed from the first, which are in the CPU's cache. The entries of a map are not.
type pages []*page

// pageLen makes a page 64 bytes. A longer one would waste more on an origin that rarely sends. With a shorter one, a
// repair would move more pages.
const pageLen = 7

// page holds consecutive broadcasts.
type page struct {
	number     uint64 // seq / pageLen
	broadcasts [pageLen]*broadcast
}

// search returns where the page of a broadcast is or belongs, and whether it is there.
func (ps pages) search(seq uint64) (int, bool) {
	number, last := seq/pageLen, len(ps)-1
	switch {
	case last < 0 || number > ps[last].number:
		return len(ps), false
	case number == ps[last].number:
		return last, true
	case number == ps[0].number:
		return 0, true
	}
	return slices.BinarySearchFunc(ps, number, func(p *page, n uint64) int { return cmp.Compare(p.number, n) })
}

// find returns a broadcast; nil if there is none.
func (ps pages) find(seq uint64) *broadcast {
	if i, found := ps.search(seq); found {
		return ps[i].broadcasts[seq%pageLen]
	}
	return nil
}

// with adds a broadcast.
func (ps pages) with(b *broadcast) pages {
	i, found := ps.search(b.seq)
	if !found {
		ps = slices.Insert(ps, i, &page{number: b.seq / pageLen})
	}
	ps[i].broadcasts[b.seq%pageLen] = b
	return ps
}

// without removes a broadcast that was added.
func (ps pages) without(b *broadcast) pages {
	i, _ := ps.search(b.seq)
	ps[i].broadcasts[b.seq%pageLen] = nil
	switch {
	case ps[i].broadcasts != [pageLen]*broadcast{}:
		return ps
	case len(ps) == 1:
		return nil
	}
	copy(ps[1:], ps[:i]) // there are usually none before it
	ps[0] = nil
	return ps[1:]
}
