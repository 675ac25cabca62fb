package facts

import (
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// context is the causal context: the writes that this node has seen. A known write is never applied
// again. So if a peer has a value whose write is known here, and the key has no value here, then
// the key was deleted.
//
// When an epoch is closed, the context ends the leases of its writes. So context depends on type
// keys, but keys does not depend on context.
type context struct {
	cfg   *Config
	drops *drops
	keys  *keys

	origins []*origin // by node and epoch
	byRef   map[wire.Ref]*origin
	latest  *origin // the last one that was looked up: the next one is often the same

	hash    uint64           // of all known dots: the context root
	sliced  wire.SliceHashes // the same for each slice of the origins; see exchange
	agreed  int              // how many peers in a row had the same hash
	changed member.Time      // when a write last became known
	// process differs with each start. Peers repeat it in their answers, so that this node can ignore
	// an answer that relies on what an earlier process knew.
	process uint32
}

// originOf returns the origin of a node in an epoch. If there is none, it makes one.
func (c *context) originOf(id member.NodeID, epoch member.Epoch) *origin {
	if o := c.latest; o != nil && o.id == id && o.epoch == epoch {
		return o
	}
	ref := wire.RefOf(id, epoch)
	if o, ok := c.byRef[ref]; ok {
		c.latest = o
		return o
	}
	o := &origin{id: id, epoch: epoch, ref: ref, met: c.cfg.Alive == nil || c.cfg.Alive(id, epoch)}
	c.byRef[ref] = o
	i, _ := slices.BinarySearchFunc(c.origins, o, (*origin).compare)
	c.origins = slices.Insert(c.origins, i, o)
	if past := c.pastOf(id); past != nil && past != o && past.known.has(uint64(epoch)) {
		o.closed = true
		c.know(o, runs{{To: wire.SeqMax}})
	}
	return o
}

// originsOf returns the origins of one node. A fleet has thousands of others, one or two for each former host.
func (c *context) originsOf(id member.NodeID) []*origin {
	first, _ := slices.BinarySearchFunc(c.origins, id, func(o *origin, id member.NodeID) int { return o.id.Compare(id) })
	end := first
	for end < len(c.origins) && c.origins[end].id == id {
		end++
	}
	return c.origins[first:end]
}

// has reports whether a write is known, or the epoch in which it was made is closed.
func (c *context) has(d wire.Dot) bool {
	if o, ok := c.byRef[wire.RefOf(d.Origin, d.Epoch)]; ok && o.known.has(d.Seq) {
		return true
	}
	past := c.pastOf(d.Origin)
	return past != nil && past.known.has(uint64(d.Epoch))
}

// unknown returns those of some writes of an origin that are not known.
func (c *context) unknown(ref wire.Ref, writes runs) runs {
	if o := c.byRef[ref]; o != nil {
		return writes.without(nil, o.known)
	}
	return writes
}

// learn adds writes to those that are known. It returns false, and adds nothing, if there would be
// more gaps than a vector can describe.
func (c *context) learn(o *origin, r wire.Run) bool {
	if !o.known.admits(r) {
		c.drops[dropGaps]++
		return false
	}
	o.known.add(r)
	c.know(o, o.known)
	if o.epoch == wire.PastEpoch {
		c.applyPast(o)
	}
	if r.To == wire.SeqMax {
		c.keys.endLeases(o)
	}
	return true
}

// know sets the known writes of an origin, and updates the hash.
func (c *context) know(o *origin, known runs) {
	o.known, c.agreed = known, 0
	var hash uint64
	if !o.closed {
		hash = wire.HashRuns(o.ref, known)
	}
	c.hash ^= o.hash ^ hash
	c.sliced[o.ref.Slice()] ^= uint32(o.hash ^ hash)
	o.hash = hash
}

// entryOf converts a decoded item to a new entry.
func (c *context) entryOf(it *wire.Item) *Entry {
	var text strings.Builder
	text.Grow(len(it.Key) + len(it.Value))
	text.Write(it.Key)
	text.Write(it.Value)
	e := &Entry{
		text: text.String(), keyLen: uint16(len(it.Key)),
		origin: c.originOf(it.Origin, it.Epoch), seq: it.Seq, time: Time(it.Time), expires: it.Expires, flags: it.Flags,
	}
	if it.Tombstone {
		e.state |= tombstone
	}
	if it.Leased {
		e.state |= leased
	}
	if it.Replaced {
		e.state |= replaced
	}
	return e
}
