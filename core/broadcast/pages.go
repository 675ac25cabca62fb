package broadcast

// pages finds the broadcasts of the window by origin and number. Consecutive broadcasts share a page, so those of
// one datagram touch one or two entries of the map. With an entry for each, every broadcast would miss the
// CPU's cache when it is added, and again when it is removed. The zero value is empty.
type pages struct {
	byKey map[pageKey]*page // no page is empty
	count int               // of broadcasts
}

// pageLen fills one cache line. A longer page would waste more on an origin that rarely sends.
const pageLen = 8

type page [pageLen]*broadcast

type pageKey struct {
	origin *origin
	number uint64 // seq / pageLen
}

// find returns a broadcast; nil if there is none.
func (ps *pages) find(o *origin, seq uint64) *broadcast {
	if p := ps.byKey[pageKey{o, seq / pageLen}]; p != nil {
		return p[seq%pageLen]
	}
	return nil
}

// add adds a broadcast that is not there yet.
func (ps *pages) add(b *broadcast) {
	if ps.byKey == nil {
		ps.byKey = make(map[pageKey]*page)
	}
	key := pageKey{b.origin, b.seq / pageLen}
	p := ps.byKey[key]
	if p == nil {
		p = new(page)
		ps.byKey[key] = p
	}
	p[b.seq%pageLen] = b
	ps.count++
}

// remove removes a broadcast that was added.
func (ps *pages) remove(b *broadcast) {
	key := pageKey{b.origin, b.seq / pageLen}
	p := ps.byKey[key]
	p[b.seq%pageLen] = nil
	if *p == (page{}) {
		delete(ps.byKey, key)
	}
	ps.count--
}
