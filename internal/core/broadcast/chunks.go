package broadcast

import (
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/reassembly"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// parts holds the chunks of a broadcast that is not complete yet. The other fields are used by type
// repairs, which asks for the missing chunks.
type parts struct {
	reassembly.Buffer
	transit   []byte      // in place of the chunks; see inTransit
	source    *link       // the peer that sent the last chunk
	due       member.Time // when to ask for the missing chunks
	until     member.Time // the end of the backlog when the last chunk came unasked
	overtaken bool        // a later broadcast has come whole, so the chunks of others say nothing about this one
	asked     int         // chunks that were asked for and have not come
	turn      int         // which peer to ask next
	fruitless int         // pulls in a row without any chunk
}

const (
	// partialsMax bounds the broadcasts of which chunks are missing.
	partialsMax = 256
	// unfinishedWindows bounds the total size of these broadcasts, as a multiple of
	// Limits.WindowBytes. They do not count in the window itself. Each takes all its memory when
	// its first chunk comes. Two windows are enough for eight of the largest broadcasts. With less,
	// members that have parts of different broadcasts would wait for each other when several
	// members publish at once.
	unfinishedWindows = 2
)

// chunkSize returns how many bytes of content a relay carries, for a chunk or for a small
// broadcast.
func (b *broadcast) chunkSize(chunk int) int {
	if chunk == small {
		return b.size
	}
	return min(wire.ChunkSize, b.size-chunk*wire.ChunkSize)
}

// pieces yields the numbers of the chunks of a broadcast, or [small] if it has none.
func (b *broadcast) pieces() iter.Seq[int] {
	return func(yield func(int) bool) {
		if !b.chunked {
			yield(small)
			return
		}
		for i := 0; i < wire.Chunks(b.size) && yield(i); i++ {
		}
	}
}

// isShared reports whether the origin sends each chunk only once, to members that share the work of passing them on.
func (b *broadcast) isShared() bool { return b.chunked && wire.Chunks(b.size) >= onceMin }

// chunk returns a chunk of a broadcast; nil if this node does not have it.
func (b *broadcast) chunk(i int) []byte {
	content := b.content
	switch {
	case i < 0 || i >= wire.Chunks(b.size):
		return nil
	case b.parts != nil && b.parts.transit != nil:
		return b.parts.transit
	case content == nil && b.parts != nil && b.parts.Has(i):
		content = b.parts.Content()
	case content == nil:
		return nil
	}
	start := i * wire.ChunkSize
	return content[start : start+b.chunkSize(i)]
}

// takeChunk stores a chunk. b is its broadcast; nil if this is the first chunk. The results are those
// of take.
func (in *intake) takeChunk(now member.Time, o *origin, b *broadcast, r *wire.Relay, from *link) (*broadcast, bool, bool) {
	if b == nil {
		o.RaiseTop(r.Seq)
		in.repairs.expect(now, o, o.Top())
		crowded := in.crowded()
		in.repairs.setRoom(o, !crowded)
		if in.swamped() {
			in.window.owed.OnOverload(now)
		}
		if crowded {
			in.drops[drop.Window]++
			return inTransit(now, o, r), true, !in.cfg.Batched && !r.Repair
		}
		b = in.keep(now, o, r.Seq, 0)
		if b == nil {
			return nil, false, true
		}
		b.size, b.chunked, b.hops, b.born = r.Size, true, r.Hops, now.Add(-r.Age)
		b.parts = &parts{Buffer: reassembly.New(r.Size), due: member.Never}
		in.partials = append(in.partials, b)
	}
	p := b.parts
	if !p.Put(r.Chunk, r.Body) {
		return b, false, true
	}
	b.repaired = b.repaired || r.Repair
	in.repairs.gotChunk(now, b, from, r)
	if p.Complete() {
		in.complete(now, b)
	}
	return b, true, true
}

// inTransit returns a broadcast that is not kept, and has only the body of a relay. A node without room still acknowledges
// chunks and passes them on. Otherwise its silence would block their lanes, and members that are all full would wait for each other.
func inTransit(now member.Time, o *origin, r *wire.Relay) *broadcast {
	if !r.Delegate {
		return nil
	}
	b := &broadcast{origin: o, seq: r.Seq, chunked: r.Chunked, hops: r.Hops, born: now.Add(-r.Age), refs: 1} // so it is never reused
	if body := slices.Clone(r.Body); r.Chunked {
		b.size, b.parts = r.Size, &parts{transit: body}
	} else {
		b.size, b.content, b.notice = len(body), body, r.Notice
	}
	return b
}

// crowded reports whether there is no room for another broadcast that comes in chunks. Unfinished
// broadcasts are not evicted to make room; the new one is asked for later.
func (in *intake) crowded() bool {
	return len(in.partials) >= partialsMax || in.unfinished() >= unfinishedWindows*in.cfg.Limits.WindowBytes
}

// swamped reports whether more is on its way to this node than one origin may have in flight.
func (in *intake) swamped() bool {
	return len(in.partials) >= partialsMax || in.unfinished() > in.cfg.Limits.WindowBytes
}

// unfinished returns the size of the broadcasts of which chunks are missing.
func (in *intake) unfinished() (bytes int) {
	for _, b := range in.partials {
		bytes += b.size
	}
	return bytes
}

// complete accepts a broadcast of which all chunks have come.
func (in *intake) complete(now member.Time, b *broadcast) {
	b.content = b.parts.Content()
	in.partials = without(in.partials, b)
	for _, other := range in.partials {
		other.parts.overtaken = other.parts.overtaken || other.born < b.born
	}
	in.accept(now, b) // before makeRoom: broadcasts that waited for this one may be evicted after it
	in.makeRoom(now, b.origin, b.size)
	in.window.hold(b.origin, b.size)
	b.parts = nil
}
