package metadata

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Outcome says what came of an incoming write.
type Outcome uint8

// The outcomes.
const (
	// Known: nothing new.
	Known Outcome = iota
	// Applied: the write is new, and was stored.
	Applied
	// Gap: earlier writes are missing; ask the sender for them.
	Gap
	// Refused: the signature does not verify, or the owner has too many keys.
	Refused
	// Outdated: the write has this node's signature, and this node does not remember it. Its disk
	// was rolled back or copied.
	Outdated
	// Incomplete: the signature of the state does not fit what is held; ask the sender for all entries.
	Incomplete
)

// follower keeps up with the writes of other owners.
type follower struct {
	*table
	*outlet
	badSignatures uint64 // refused for their signature
	tooManyKeys   uint64 // refused since the owner has too many keys
}

// OnRumor handles a write that came as a rumor, and passes it on if it is new.
func (f *follower) OnRumor(publicKey *[wire.PublicKeySize]byte, m *wire.MetaWrite) Outcome {
	return f.take(publicKey, m, rumored)
}

// OnBroadcast handles a write that came as a broadcast, which the other members get, too.
func (f *follower) OnBroadcast(publicKey *[wire.PublicKeySize]byte, m *wire.MetaWrite) Outcome {
	return f.take(publicKey, m, broadcast)
}

// way says how writes of another member arrived.
type way uint8

const (
	fetched   way = iota // by anti-entropy: they are old
	rumored              // the others depend on this node to pass them on
	broadcast            // all members get them
)

func (f *follower) take(publicKey *[wire.PublicKeySize]byte, m *wire.MetaWrite, came way) Outcome {
	if m.Owner == f.cfg.ID {
		return f.onOwn(publicKey, m.Generation, &m.Entry)
	}
	o := f.ownerOf(m.Owner)
	r := f.target(o, m.Generation)
	switch {
	case r == nil || m.Generation == r.generation && m.Entry.Version <= r.version():
		return Known
	case m.Generation != r.generation && m.Entry.Version != 1, // the start of a generation we have nothing of
		m.Generation == r.generation && m.Entry.Version != r.version()+1:
		return Gap
	case !f.verify(o, publicKey, m.Generation, &m.Entry):
		f.badSignatures++
		return Refused
	}
	fresh := []wire.SignedEntry{encode(&m.Entry)}
	if !r.hasRoom(m.Generation, fresh) {
		f.tooManyKeys++
		return Refused
	}
	hops := m.Hops
	if hops < 255 {
		hops++
	}
	f.extend(o, m.Generation, fresh, m.Entry.Version, hops, came)
	return Applied
}

// onOwn handles a write of this node's own metadata that another member has sent. If the signature
// verifies and this process did not make the write, it comes from an earlier process, or from one
// that runs with a copy of the key.
func (f *follower) onOwn(publicKey *[wire.PublicKeySize]byte, g wire.Generation, e *wire.Entry) Outcome {
	r := &f.own.current
	epoch := EpochOf(r.generation)
	begun := g >= f.cfg.start(epoch) // only then can this process have made it
	switch {
	case g < FirstGeneration(epoch), begun && (g < r.generation || g == r.generation && e.Version <= r.version()):
		return Known
	case !f.verify(f.own, publicKey, g, e):
		f.badSignatures++
		return Refused
	}
	return Outdated
}

// OnAdvert handles an announcement; the outcome is Known or Gap.
func (f *follower) OnAdvert(m *wire.Advert) Outcome {
	generation, version := f.Wanted(m.Owner)
	if m.Generation > generation || m.Generation == generation && m.Version > version {
		return Gap
	}
	return Known
}

// Merge handles a range of writes, and applies all of it or nothing. signature is that of the state at its end, or nil.
// hops is how far the range has come from its owner; 0 if that is not known.
func (f *follower) Merge(publicKey *[wire.PublicKeySize]byte, m *wire.Delta, signature *[wire.SignatureSize]byte, hops uint8) Outcome {
	if m.Owner == f.cfg.ID {
		outcome := Known
		walk := *m
		for e := (wire.Entry{}); outcome == Known && walk.Next(&e); {
			outcome = f.onOwn(publicKey, m.Generation, &e)
		}
		return outcome
	}
	o := f.ownerOf(m.Owner)
	r := f.target(o, m.Generation)
	if r == nil {
		return Known
	}
	if m.Generation != r.generation {
		r = &replica{generation: m.Generation}
	}
	have := r.version()
	if m.From > have {
		return Gap
	}
	needed := m.To > have || (m.To == have && r.unsigned())
	if !needed {
		signature = nil
	}
	var room [usualKeys]wire.SignedEntry
	fresh, last := r.appendLacking(room[:0], *m)
	// The range is not signed. So the last entry must have the last version of the range. Otherwise a
	// member could claim versions that the owner never wrote.
	if m.To > have && last != m.To {
		f.badSignatures++
		return Refused
	}
	if !r.hasRoom(m.Generation, fresh) {
		f.tooManyKeys++
		return Refused
	}
	valid, signed := f.check(o, publicKey, r, fresh, signature)
	if !valid {
		f.badSignatures++
		return Refused
	}
	// Without new writes, this may still complete a generation: the sender has no more of it either.
	// The rest may have been lost with the member that announced it.
	if have > 0 || len(fresh) > 0 {
		f.extend(o, m.Generation, fresh, m.Latest, hops, fetched)
	}
	if signed {
		f.target(o, m.Generation).setSignature(signature)
	}
	switch {
	case len(fresh) > 0:
		return Applied
	case signature != nil && !signed && m.From == m.To: // otherwise the sender has just sent what it has
		return Incomplete
	}
	return Known
}

// usualKeys is how many entries of a delta are listed without an allocation: those of a host with 20 services.
const usualKeys = 72

// appendLacking appends copies of the entries of a delta that a replica lacks. It also returns the version of the last entry.
func (r *replica) appendLacking(fresh []wire.SignedEntry, m wire.Delta) (_ []wire.SignedEntry, last wire.Version) {
	for e := (wire.Entry{}); m.Next(&e); {
		last = e.Version
		if r.lacks(&e) {
			fresh = append(fresh, encode(&e))
		}
	}
	return fresh, last
}

// target returns the replica that a write of a generation belongs to. If the write begins a newer
// generation, it returns the newest replica, whose generation is older. It returns nil if the
// generation was replaced.
func (f *follower) target(o *owner, g wire.Generation) *replica {
	next := o.next()
	switch {
	case next != nil && g >= next.generation:
		return next
	case g == o.current.generation, g > o.current.generation && next == nil:
		return &o.current
	}
	return nil
}

// hasRoom reports whether a replica can apply writes of a generation and still hold no more keys
// than an owner can have.
func (r *replica) hasRoom(g wire.Generation, fresh []wire.SignedEntry) bool {
	held := len(r.log())
	if g != r.generation {
		held = 0
	}
	if held+len(fresh) <= heldMax {
		return true
	}
	for i := range fresh {
		if g != r.generation || r.find(string(fresh[i].Key())) == nil {
			held++
		}
	}
	return held <= heldMax
}

// extend applies the writes of a generation. The sender knows the generation up to version
// latest: when these writes complete a newer generation, it replaces the current one.
func (f *follower) extend(o *owner, g wire.Generation, entries []wire.SignedEntry, latest wire.Version, hops uint8, came way) {
	f.hash ^= o.hash()
	r := &o.current
	if g > r.generation && r.version() > 0 {
		if next := o.next(); next == nil || next.generation < g {
			o.miss().next = &replica{generation: g}
		}
		r = o.next()
	}
	r.generation = g
	r.reserve(len(entries))
	for _, e := range entries {
		shows := !e.Tombstone() || r.hasValue(e.Key())
		r.apply(e)
		if r != &o.current {
			continue
		}
		if shows {
			f.report(o.id, e, hops)
		}
		if came == rumored || came == fetched && !fits(e) { // a large one that was fetched is announced to others
			f.spread(o, e, hops)
		}
	}
	if r == o.next() && r.version() >= latest {
		f.swap(o, hops)
		if came == rumored {
			f.spread(o, entries[len(entries)-1], hops)
		}
	}
	f.hash ^= o.hash()
}

// swap replaces the current generation by the newer one, and reports what differs, deletions
// first.
func (f *follower) swap(o *owner, hops uint8) {
	old := o.current
	o.current, o.missing.next = *o.missing.next, nil
	for _, e := range old.log() {
		if _, live := o.current.value(string(e.Key())); !live && !e.Tombstone() {
			f.reportDeleted(o.id, e, hops)
		}
	}
	for _, e := range o.current.log() {
		was, live := old.value(string(e.Key()))
		if !e.Tombstone() && (!live || string(was) != string(e.Value())) {
			f.report(o.id, e, hops)
		}
	}
}

// Wanted returns the generation and the version above which to ask for an owner's metadata. The
// generation is the newest one of which this node has a part.
func (f *follower) Wanted(id member.NodeID) (wire.Generation, wire.Version) {
	o := f.find(id)
	if o == nil {
		return 0, 0
	}
	r := &o.current
	if next := o.next(); next != nil {
		r = next
	}
	if o == f.own && r.version() == 0 {
		return 0, 0 // this process has written nothing: what others have is from another one
	}
	return r.generation, r.version()
}

// askInterval is the least time between two questions about one owner: an
// answer takes a round trip, and the writes in between would each ask again.
const askInterval = 100 * time.Millisecond

// MayAsk reports whether missing writes of an owner may be asked for now. If so, the caller must
// ask: the next question has to wait for askInterval.
func (f *follower) MayAsk(now member.Time, id member.NodeID) bool {
	m := f.ownerOf(id).miss()
	if now < m.askAfter {
		return false
	}
	m.askAfter = now.Add(askInterval)
	return true
}

// AskAfter makes the next question about an owner wait until a time, at least.
func (f *follower) AskAfter(id member.NodeID, at member.Time) {
	m := f.ownerOf(id).miss()
	m.askAfter = max(m.askAfter, at)
}

// AskAgain allows the next question about an owner at once.
func (f *follower) AskAgain(id member.NodeID) { f.ownerOf(id).miss().askAfter = 0 }

// Drop forgets an owner that is no longer a member.
func (f *follower) Drop(id member.NodeID) {
	if o := f.find(id); o != nil && o != f.own {
		f.hash ^= o.hash()
		f.owners.Remove(index.HashID(id), o)
	}
}

// Restart drops what an owner published before the epoch that it is in now, and reports those
// keys as deleted.
func (f *follower) Restart(id member.NodeID, e member.Epoch) {
	o := f.find(id)
	if o == nil || o.current.version() == 0 || o.current.generation >= FirstGeneration(e) {
		return
	}
	for _, e := range o.current.log() {
		if !e.Tombstone() {
			f.reportDeleted(id, e, 0)
		}
	}
	f.Drop(id)
}

// DroppedSignatures returns how many entries were refused for their signature.
func (f *follower) DroppedSignatures() uint64 { return f.badSignatures }

// DroppedKeys returns how many writes were refused because their owner has more
// keys than it may.
func (f *follower) DroppedKeys() uint64 { return f.tooManyKeys }
