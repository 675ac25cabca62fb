package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// exchange is anti-entropy. When the context root of a peer differs from that of this node, the two
// exchange the writes that either lacks:
//
//	A  vector  which writes A knows; B answers with its own vector if it lacks some
//	B  ranges  what A lacks
//	B  vector  only if B lacks something
//	A  ranges  what B lacks
//
// The origins are divided into 64 slices by their hashes. If there are many origins, A first sends
// a hash of each slice, and the vectors have only the slices that differ.
//
// Many ranges come in batches, and the receiver asks for each batch with a new vector; see package
// flow. Meanwhile it asks other peers only as type beside allows.
type exchange struct {
	cfg     *Config
	clock   *clock
	drops   *drops
	own     *own
	keys    *keys
	context *context

	last     member.Time   // when this node last began an exchange
	asked    member.NodeID // the peer that was asked last
	askedAt  member.Time
	putOff   effect.Timer // since a burst of broadcasts has first prevented one
	served   served
	beside   beside
	outgoing flow.Sender
	incoming flow.Receiver
	buffer   []byte       // reused for vectors and ranges
	slack    effect.Slack // of buffer
}

// trim gives back memory that only a large answer has needed.
func (x *exchange) trim(now member.Time) {
	effect.Trim(&x.slack, now, &x.buffer)
	x.buffer = x.buffer[:0]
}

// exchangeEvery is the least time between two exchanges that a node begins.
const exchangeEvery = 250 * time.Millisecond

// putOffMax is how long the broadcasts of one writer may keep a node from syncing with others. Chunks that have waited
// for so long are no longer sent.
const putOffMax = 5 * time.Second

// roots returns the hashes of the writes that this node knows, and of what its keys hold.
func (x *exchange) roots() wire.Roots {
	return wire.Roots{Context: x.context.hash, Content: x.keys.hash}
}

// onDifference begins an exchange with a peer that knows other writes, unless the missing ones may
// still be on their way.
func (x *exchange) onDifference(now member.Time, from effect.Peer) {
	if now.Sub(x.last) < max(exchangeEvery, x.cfg.Rest(now)) && x.last != 0 {
		return
	}
	if x.context.hash == 0 || flow.Settled(now, x.context.changed, x.last, 1) {
		x.begin(now, from)
	}
}

// begin begins an exchange with a peer.
func (x *exchange) begin(now member.Time, with effect.Peer) {
	if !x.mayAsk(now, with.ID) {
		return
	}
	x.last = now
	x.asked, x.askedAt = with.ID, now
	if len(x.context.origins) > sliceOrigins {
		hashes := x.context.sliced
		x.cfg.Out.Open(with.ID, with.Addr, with.Lane)
		x.cfg.Out.Add(&hashes)
		return
	}
	x.sendVector(with, true, allSlices)
}

// mayAsk reports whether a peer may be asked for writes: not while they are coming from another one,
// or as broadcasts.
func (x *exchange) mayAsk(now member.Time, id member.NodeID) bool {
	if x.isLinkFull(now) {
		if source, _, busy := x.incoming.Source(now); busy {
			return source == id
		}
		if id != x.asked && now.Sub(x.askedAt) < announceMax { // its answer may wait behind other frames
			return false
		}
	}
	if source, busy := x.incoming.Reliable(now); busy {
		return source == id
	}
	if x.cfg.Arriving == nil || !x.cfg.Arriving(now) {
		x.putOff.Stop()
		return true
	}
	if x.putOff.Stopped() || now.Sub(x.putOff.End()) > putOffMax { // that was an earlier burst
		x.putOff.Start(now, putOffMax)
	}
	return x.putOff.Due(now)
}

// onFlow handles a message about a transfer of writes, in either direction.
func (x *exchange) onFlow(now member.Time, from effect.Peer, f *wire.Flow) {
	x.beside.onFlow(now, from.ID, f)
	switch {
	case f.Stage == wire.FlowHeard || f.Stage == wire.FlowTaken:
		x.outgoing.Receive(now, from.ID, f)
	case !x.incoming.Receive(now, from, f) || f.Left == 0:
	case x.mayAsk(now, from.ID):
		x.sendVector(from, false, allSlices)
	default:
		x.incoming.Drop(from.ID)
	}
}

// sliceOrigins is the number of origins above which hashes of slices are sent first. They take as
// many bytes as a vector of 25 origins, and one more round trip.
const sliceOrigins = 100

// allSlices is the bit set that contains all 64 slices.
const allSlices = ^uint64(0)

// differ returns the slices whose hashes are not those of a peer, as a bit set.
func (x *exchange) differ(theirs *wire.SliceHashes) (differ uint64) {
	for i, h := range x.context.sliced {
		if h != theirs[i] {
			differ |= 1 << i
		}
	}
	return differ
}

// onSlices asks for the vector of the slices that differ.
func (x *exchange) onSlices(from effect.Peer, theirs *wire.SliceHashes) {
	if differ := x.differ(theirs); differ != 0 {
		x.cfg.Out.Open(from.ID, from.Addr, from.Lane)
		x.cfg.Out.Add(&wire.Vector{Want: true, Covered: differ})
	}
}

// sendVector tells a peer which writes are known here, for the covered slices. With ask, the peer
// answers with its own vector if it lacks some of them.
func (x *exchange) sendVector(to effect.Peer, ask bool, covered uint64) {
	x.buffer = x.context.appendKnown(x.buffer[:0], covered)
	v := wire.Vector{Ask: ask, Covered: covered, Memory: x.context.process}
	v.SetEntries(x.buffer)
	x.cfg.Out.Open(to.ID, to.Addr, to.Lane)
	x.cfg.Out.Add(&v)
}

// appendKnown appends the entries of a [wire.Vector] of the known writes, for the covered slices.
func (c *context) appendKnown(b []byte, covered uint64) []byte {
	for _, o := range c.origins {
		if o.isOpen() && covered>>o.ref.Slice()&1 == 1 {
			b = appendVector(b, o.ref, o.known)
		}
	}
	return b
}

// appendVector appends the entry of a [wire.Vector] for one origin.
func appendVector(b []byte, ref wire.Ref, known runs) []byte {
	e := wire.VectorEntry{Ref: ref, Base: known.base()}
	above := known
	if e.Base > 0 {
		above = above[1:]
	}
	e.Above = above.encode(e.Base)
	return wire.AppendVectorEntry(b, &e, len(above))
}

// onVector sends the writes that the peer lacks. If the peer asked and knows writes that
// this node lacks, it also gets the vector of this node.
func (x *exchange) onVector(now member.Time, from effect.Peer, v *wire.Vector) {
	if v.Want {
		x.sendVector(from, true, v.Covered)
		return
	}
	if !x.withinBudget(now, from.ID) {
		return
	}
	a := answer{x: x, to: from, memory: v.Memory, most: x.outgoing.Room(from.ID)}
	first := len(x.cfg.Out.Sends)
	theirs := make(map[*origin]runs)
	less := false
	walk := *v
	for e := (wire.VectorEntry{}); walk.Next(&e); {
		known := runsOf(&e)
		o := x.context.byRef[e.Ref]
		if o == nil {
			less = true
			continue
		}
		theirs[o] = known
		if len(known.without(nil, o.known)) > 0 {
			less = true
			if known.top() < wire.SeqMax { // otherwise the peer says that the epoch is closed
				x.own.noteWrites(o, known)
			}
		}
	}
	for i := range x.own.doubts {
		if d := &x.own.doubts[i]; v.Covered>>d.origin.ref.Slice()&1 == 1 {
			d.onVector(now, theirs[d.origin])
		}
	}
	var left member.NodeID // the node whose past epochs have writes that the peer lacks
	for _, o := range x.context.origins {
		if v.Covered>>o.ref.Slice()&1 == 0 {
			continue
		}
		switch {
		case o.closed && (theirs[x.context.pastOf(o.id)].has(uint64(o.epoch)) || !o.hasMore(theirs[o])):
			continue
		case o.closed:
			left = o.id
		case o.epoch == wire.PastEpoch && o.id == left: // the past epochs come first, then the past that ends them
			continue
		}
		a.add(o, x.offered(o, theirs[o]).without(nil, theirs[o]))
	}
	if a.most > 0 { // otherwise the vector was sent before the last batch had arrived
		a.end()
		x.outgoing.Answered(now, from, first, a.size, a.left)
		x.served.bytes[from.ID] += a.size
	}
	if v.Ask && less && x.mayAsk(now, from.ID) {
		x.asked, x.askedAt = from.ID, now
		x.sendVector(from, false, v.Covered)
	}
}

// runsOf returns the numbers of the writes that an entry of a vector names.
func runsOf(e *wire.VectorEntry) runs {
	var known runs
	if e.Base > 0 {
		known = append(known, wire.Run{To: e.Base})
	}
	return decodeRuns(known, e.Above)
}

// offered returns the writes of an origin that a peer may be sent. Nothing is withheld from a peer that lacks a write whose record is
// gone, since it has to get the write that has replaced that one.
func (x *exchange) offered(o *origin, theirs runs) runs {
	if o != x.own.origin || x.cfg.Withheld == nil {
		return o.known
	}
	first, withholds := x.cfg.Withheld()
	if !withholds || !o.recorded(o.known.upTo(first-1).without(nil, theirs)) {
		return o.known
	}
	return o.known.upTo(first - 1)
}
