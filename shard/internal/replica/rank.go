package replica

// A rank says how a key of a cache has been used: the time of its last use, and in the lowest bits the number of its uses, up to
// provenUses. The caller supplies the time, which must not go back. A key that was never used here has rank 0, and is the oldest.
const (
	usesBits = 2
	usesMask = 1<<usesBits - 1

	// provenUses is the number of uses after which a key is likely to be used again. A write and one read prove nothing, since many keys,
	// such as tokens and results, are written for that one read.
	provenUses = 3
	// provenLife is how many times longer a proven key may go unused than another. It is a factor, and not a head start, so a new key
	// outlasts the old ones however often those were used. With 4, a scan evicts more of the proven keys. With 8, more keys go before
	// their first read, and the cache is slower to follow a working set that shifts.
	provenLife = 6
)

// Use notes that a key has been used some more times. Only this copy knows that.
func (r *Replica) Use(key string, times, now uint64) {
	t := &r.table
	if at, found := t.find(key); found {
		c := t.order.cell(at)
		uses := min(t.cells.rank(c)&usesMask+times, provenUses)
		t.cells.setRank(c, now<<usesBits|uses)
	}
}

// Sample returns the key that a random number selects, and its idleness, if that is above a bound. The idleness is the time since the
// key's last use, multiplied by provenLife unless the key is proven. The copy must not be empty.
func (r *Replica) Sample(random uint, now uint64, bound int64) (key string, idleness int64, isAbove bool) {
	t := &r.table
	c := t.order.cell(t.order.draw(random))
	rank := t.cells.rank(c)
	idleness = int64(now - rank>>usesBits)
	if rank&usesMask < provenUses {
		idleness *= provenLife
	}
	if idleness <= bound {
		return "", 0, false
	}
	return t.cells.key(c), idleness, true
}
