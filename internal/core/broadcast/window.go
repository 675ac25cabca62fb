package broadcast

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/pacing"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// broadcast is one message or query that is kept for repair. It is complete, or comes in chunks.
// intake fills it in, and notes what has become of it. If another part sets a field, the field's
// comment names that part in parentheses.
type broadcast struct {
	origin *origin
	seq    uint64
	// content is shared with the application that has got the broadcast. It is nil while chunks are
	// missing.
	content []byte
	size    int         // of the content
	parts   *parts      // the chunks; nil if the broadcast is complete
	born    member.Time // when it was published, by the age in its relay
	handed  member.Time // when this node gave its last chunk to a helper; 0 if it has not (tree)
	offset  uint32      // its place in the send buffer, if it is of this node (window)
	hops    uint8       // how many times it was sent on the way to this node; 0 for one of this node

	takesTurns bool // a message of this node whose publisher could wait; see [turns]
	large      bool // one of this node for which small ones do not wait

	ordered   bool // to be delivered after all earlier ones of its origin
	delivered bool // also set if it never will be: own, filtered out, invalid or too late
	refused   bool // Config.Take has returned false for it
	chunked   bool // sent in chunks, since it does not fit into a datagram
	notice    bool // without its payload, which is for another zone
	kept      bool // in the window (window)
	repaired  bool // at least a part of it came as an answer to a pull

	// credit is the relay whose ack has counted this node for the receipt; see [broadcast.creditTo].
	credited bool
	credit   arrival
	served   []servedSpan // spans to which this node has passed it as a delegate (tree)

	refs int        // relays and queues that refer to it; at 0 it may be reused (window)
	next *broadcast // the next one of the same origin that is kept (window)
}

// creditTo reports whether the ack of a relay counts this node for the receipt. That is so for the
// first relay for which it is called, and for repetitions of that one.
func (b *broadcast) creditTo(relay arrival) bool {
	if b.credited && b.credit != relay {
		return false
	}
	b.credited, b.credit = true, relay
	return true
}

// arrival identifies a relay that has come in: its link, lane and number.
type arrival struct {
	from   *link
	lane   wire.Lane
	number wire.Number
}

// servedSpan is a span to which this node has passed a broadcast, or a chunk, as a delegate.
type servedSpan struct {
	arrival
	chunk int
	span  wire.Span
}

// small stands for the chunk number of a broadcast that is not cut into chunks.
const small = topology.NoChunk

// window holds the broadcasts that are kept for repair, and chooses those that have to make room for
// others.
type window struct {
	*common
	links   *links // for their lags; see owed.go
	count   int    // of broadcasts
	own     queue  // broadcasts of this node, which are evicted last
	others  queue
	bytes   int
	free    []*broadcast
	awaited effect.Timer // nothing expires while it runs; see retention.go
	owed    pacing.SendBuffer
}

// queue holds broadcasts in the order in which they came, from head on. Broadcasts that are no
// longer kept are skipped.
type queue struct {
	broadcasts []*broadcast
	head       int
}

// broadcastCost is what a broadcast takes besides its content: 136 B, and its places in a page and
// the queue. It counts in the limit of the window. Otherwise 64-byte messages would take six times
// as much memory as they may.
const broadcastCost = 256

// freeMax bounds the broadcasts that are kept for reuse. A window that is full releases one for
// each that it takes.
const freeMax = 64

// find returns a broadcast; nil if it is not kept.
func (w *window) find(o *origin, seq uint64) *broadcast { return o.pages.find(seq) }

// add adds a new broadcast. The caller has made room for size bytes of content, and fills in the
// rest.
func (w *window) add(o *origin, seq uint64, size int) *broadcast {
	var b *broadcast
	if n := len(w.free); n > 0 {
		b, w.free = w.free[n-1], w.free[:n-1]
	} else {
		b = new(broadcast)
	}
	*b = broadcast{origin: o, seq: seq, size: size, kept: true, served: b.served[:0]}
	o.pages = o.pages.with(b)
	w.count++
	w.queueOf(o).push(b)
	o.append(b)
	w.hold(o, broadcastCost+size)
	return b
}

// remove removes a broadcast that is kept. Relays that are queued may still refer to it.
func (w *window) remove(b *broadcast) {
	o := b.origin
	b.kept = false
	o.pages = o.pages.without(b)
	w.count--
	o.unlink(b)
	if w.isOwn(b) {
		w.owed.Remove(b.seq)
	}
	held := broadcastCost
	if b.parts == nil {
		held += b.size
	}
	w.hold(o, -held)
}

// hold adds to the bytes that an origin takes in the window.
func (w *window) hold(o *origin, bytes int) {
	o.bytes += bytes
	w.bytes += bytes
}

// victim returns the broadcast to evict before size more bytes of an origin are added; nil if they
// fit, or no broadcast may be evicted. An origin that takes more than half of the window loses its
// own broadcasts first, so that it cannot push out those of others. Broadcasts of this node are
// evicted last as long as they take less than half, since other members ask this node for them.
func (w *window) victim(o *origin, size int) *broadcast {
	if w.bytes+size <= w.cfg.Limits.WindowBytes {
		return nil
	}
	own := w.front(&w.own)
	return cmp.Or(w.surplus(o.oldestDone()), w.surplus(own), w.oldestDone(), own)
}

// surplus returns b if its origin takes at least half of the window even without it; otherwise
// nil.
func (w *window) surplus(b *broadcast) *broadcast {
	if b == nil || b.origin.bytes-broadcastCost-b.size < w.cfg.Limits.WindowBytes/2 {
		return nil
	}
	return b
}

// done reports whether a broadcast may be evicted to make room. It must be complete and, if it came
// in chunks, delivered: to evict a large broadcast that waits for earlier ones would also give up
// those.
func (b *broadcast) done() bool { return b.parts == nil && (b.delivered || !b.chunked) }

// oldestDone returns the oldest broadcast of an origin that may be evicted; nil if there is none.
func (o *origin) oldestDone() *broadcast {
	b := o.oldest
	for b != nil && !b.done() {
		b = b.next
	}
	return b
}

// oldestDone returns the oldest broadcast of another member that may be evicted. If all complete
// broadcasts wait for earlier ones, it returns the first of them.
func (w *window) oldestDone() (held *broadcast) {
	w.front(&w.others)
	for _, b := range w.others.broadcasts[w.others.head:] {
		switch {
		case !b.kept || b.parts != nil:
		case b.done():
			return b
		case held == nil:
			held = b
		}
	}
	return held
}

func (w *window) queueOf(o *origin) *queue {
	if o.id == w.cfg.ID {
		return &w.own
	}
	return &w.others
}

func (q *queue) push(b *broadcast) {
	if q.head > 64 && q.head*2 > len(q.broadcasts) {
		q.broadcasts, q.head = slices.Delete(q.broadcasts, 0, q.head), 0
	}
	q.broadcasts = append(q.broadcasts, b)
	b.ref()
}

// front returns the oldest broadcast of a queue that is still kept; nil if there is none.
func (w *window) front(q *queue) *broadcast {
	for q.head < len(q.broadcasts) {
		b := q.broadcasts[q.head]
		if b.kept {
			return b
		}
		q.broadcasts[q.head] = nil
		q.head++
		w.unref(b)
	}
	q.broadcasts, q.head = q.broadcasts[:0], 0
	return nil
}

// ref adds a reference to a broadcast, so that it is not reused.
func (b *broadcast) ref() { b.refs++ }

// unref releases one reference to a broadcast. After the last one the broadcast may be reused.
func (w *window) unref(b *broadcast) {
	if b.refs--; b.refs == 0 && len(w.free) < freeMax {
		*b = broadcast{served: b.served[:0]}
		w.free = append(w.free, b)
	}
}

// append adds a broadcast to the list of its origin.
func (o *origin) append(b *broadcast) {
	if o.newest != nil {
		o.newest.next = b
	} else {
		o.oldest = b
	}
	o.newest = b
	o.kept++
}

// unlink removes a broadcast from the list of its origin. Nearly always it is the first.
func (o *origin) unlink(b *broadcast) {
	o.kept--
	o.floor = max(o.floor, b.seq)
	var before *broadcast
	for e := o.oldest; e != nil; before, e = e, e.next {
		if e != b {
			continue
		}
		if before == nil {
			o.oldest = e.next
		} else {
			before.next = e.next
		}
		if o.newest == e {
			o.newest = before
		}
		e.next = nil
		return
	}
}

// expired returns the first broadcast that has expired; nil if there is none.
func (w *window) expired(now member.Time) *broadcast {
	for _, q := range [...]*queue{&w.own, &w.others} {
		if b := w.front(q); b != nil && now >= w.expiry(b.born) {
			return b
		}
	}
	return nil
}

// expirySlack is how long an expired broadcast may wait for a tick that has another cause, or for [Machine.Expire].
// Without it, each broadcast would wake each member once more.
const expirySlack = time.Second

// due returns when the next broadcast has to be evicted. It does not wait beyond the expiry of the last one in its
// queue, so that the memory of a burst is released on time.
func (w *window) due() member.Time {
	at := w.owed.Deadline()
	for _, q := range [...]*queue{&w.own, &w.others} {
		if b := w.front(q); b != nil {
			first, last := w.expiry(b.born), w.expiry(q.broadcasts[len(q.broadcasts)-1].born)
			at = min(at, first.Add(expirySlack), max(first, last))
		}
	}
	return at
}

// shrink releases the memory of a busy time when no broadcast is kept any more, and reports whether it has.
func (w *window) shrink() bool {
	unused := w.own.broadcasts == nil && w.others.broadcasts == nil
	if w.count > 0 || unused {
		return false
	}
	*w = window{common: w.common, links: w.links, awaited: w.awaited}
	return true
}
