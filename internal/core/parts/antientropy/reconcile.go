package antientropy

import (
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// membersPerBucket is how many members share a bucket, on average. A digest then takes a byte for
// each member, and each bucket that differs takes eight stamps of 30 bytes.
const membersPerBucket = 8

// bucketCount returns the number of buckets for a number of members: a power of two.
func bucketCount(members int) int {
	n := 1
	for n*membersPerBucket < members && n < wire.BucketsMax {
		n *= 2
	}
	return n
}

// bucketHashes returns the hashes of n buckets: of all that is known of the members in each. They
// are valid until the next call.
func (s *Exchanger) bucketHashes(n int) []uint64 {
	if cap(s.hashes) < n {
		s.hashes = make([]uint64, n)
	}
	hashes := s.hashes[:n]
	s.swim.HashBuckets(hashes)
	s.metadata.AddToBuckets(hashes)
	s.rejected.AddTo(hashes)
	return hashes
}

// OnDigest answers with what this node knows of the members in the buckets that differ, and reports
// whether one message has all of it. A peer that waits for evidence also gets an answer if none differs.
func (s *Exchanger) OnDigest(now member.Time, from effect.Peer, d *wire.Digest, waits bool) bool {
	if s.PutOff(now) { // the peer would send what is on its way from another
		return false
	}
	n := d.Buckets()
	mine := s.bucketHashes(n)
	entries := wire.StartEntries(n, nil)
	differ := false
	for i := range n {
		if d.Hash(i) != mine[i] {
			entries.Cover(i)
			differ = true
		}
	}
	if !differ && !waits {
		return false
	}
	return s.sendEntries(now, from, entries, 1)
}

// stampsMax leaves room in a frame for the bitmap of the buckets, and for the messages that follow entries.
const stampsMax = wire.FrameMax - wire.BucketsMax/8 - 1024

// sendEntries sends the stamps of the buckets that entries cover, and reports whether they fit one frame. Otherwise it halves
// the buckets by a bit of their numbers. Each part is an answer about its own buckets, which all releases understand. None may pass for
// all that differs, so the peer gets its evidence from a later exchange, when less does.
func (s *Exchanger) sendEntries(now member.Time, to effect.Peer, entries wire.Entries, bit int) (whole bool) {
	encoded := s.encoded[:0]
	for i := 0; i < s.swim.Len() && len(encoded) <= stampsMax; i++ {
		if entries.Covers(s.swim.BucketOf(i, entries.Buckets())) {
			stamp := s.stamp(now, i)
			encoded = wire.AppendStamp(encoded, &stamp)
		}
	}
	s.encoded = encoded
	if len(encoded) > stampsMax {
		if bit < wire.BucketsMax { // IDs are hashes, so no single bucket of that many fills a frame
			s.sendEntries(now, to, half(entries, bit, 0), 2*bit)
			s.sendEntries(now, to, half(entries, bit, bit), 2*bit)
		}
		return false
	}
	s.entries = entries
	s.entries.SetStamps(encoded)
	s.out.Open(to.ID, to.Addr, to.Lane)
	s.out.Add(&s.entries)
	return true
}

// half returns entries that cover those buckets of e in whose numbers a bit has a value. They have more buckets if e has too few for that bit.
func half(e wire.Entries, bit, value int) wire.Entries {
	part := wire.StartEntries(max(e.Buckets(), 2*bit), nil)
	for i := range part.Buckets() {
		if i&bit == value && e.Covers(i%e.Buckets()) {
			part.Cover(i)
		}
	}
	return part
}

// stamp returns how much this node knows of member i: the claim about it, and the version of its
// metadata.
func (s *Exchanger) stamp(now member.Time, i int) (stamp wire.Stamp) {
	s.swim.Stamp(now, i, &stamp)
	stamp.Generation, stamp.Version = s.metadata.Stamp(stamp.ID)
	return stamp
}

// OnEntries sends what the peer lacks, and asks for what this node lacks. Before that, it handles
// the stamps that list a member as dead or left.
func (s *Exchanger) OnEntries(now member.Time, from effect.Peer, e *wire.Entries) {
	s.swim.Compared(now, from.ID)
	s.pass++
	walk := *e
	for theirs := (wire.Stamp{}); walk.Next(&theirs); {
		s.swim.OnStamp(now, from, &theirs)
		s.swim.Mark(theirs.ID, s.pass)
		s.rejected.NoteListed(theirs, s.pass)
	}
	s.rejected.NoteUnlisted(e, s.pass)
	s.reply.Begin(from)
	walk = *e
	for theirs := (wire.Stamp{}); walk.Next(&theirs); {
		s.answerStamp(now, from.ID, &theirs)
	}
	for i := range s.swim.Len() {
		if e.Covers(s.swim.BucketOf(i, e.Buckets())) && !s.swim.Marked(i, s.pass) {
			s.reply.AddMember(now, s.swim.IDOf(i))
		}
	}
}

// answerStamp handles one member that the peer has listed. It sends what the peer lacks of that
// member, and asks for what this node lacks.
func (s *Exchanger) answerStamp(now member.Time, peer member.NodeID, theirs *wire.Stamp) {
	if s.rejected.Ignores(*theirs) {
		return
	}
	w := &s.want
	*w = wire.Want{ID: theirs.ID}
	switch c := s.swim.Compare(theirs); {
	case c < 0:
		s.reply.add(now, item{id: theirs.ID, standing: true})
	case c > 0:
		w.Record = s.swim.WantsRecord(theirs)
	}
	_, epoch, current := s.swim.Owner(theirs.ID)
	switch c := s.metadata.Compare(theirs); {
	case !current && !w.Record: // it has left, or this node does not want its record
	case c > 0 && theirs.Generation < metadata.FirstGeneration(epoch): // from before it restarted
	case c < 0:
		s.reply.add(now, item{id: theirs.ID, metadata: true, gen: theirs.Generation, from: theirs.Version})
	case c > 0:
		s.ledger.PeerHas(now, peer, theirs.ID, freshness.Version{Generation: theirs.Generation, Version: theirs.Version})
		w.Metadata = true
		w.Generation, w.From = s.metadata.Wanted(theirs.ID)
	}
	if w.Record {
		s.onLackedRecord(now, peer)
	}
	if w.Record || w.Metadata {
		s.reply.Next()
		s.out.Add(w)
	}
}

// OnWant sends what was asked for.
func (s *Exchanger) OnWant(now member.Time, from effect.Peer, w *wire.Want) {
	s.reply.Begin(from)
	if w.Metadata {
		s.reply.add(now, item{id: w.ID, standing: w.Record, metadata: true, gen: w.Generation, from: w.From})
	} else if w.Record {
		s.reply.Next()
		s.swim.Introduce(now, w.ID)
	}
}

// OnFlow handles a message about a transfer of members, in either direction.
func (s *Exchanger) OnFlow(now member.Time, from effect.Peer, f *wire.Flow) {
	if f.Stage == wire.FlowHeard || f.Stage == wire.FlowTaken || f.Stage == wire.FlowEnough {
		if s.reply.flow.Receive(now, from.ID, f) {
			s.reply.resume(now, from, f.Stage)
		}
		return
	}
	s.incoming.Receive(now, from, f)
	if s.owed && !s.incoming.Busy(now) {
		s.Start(now, effect.Peer{ID: from.ID, Addr: from.Addr})
	}
}

// PutOff reports whether a transfer of members is arriving, so that nothing more should be asked for
// now. If so, an exchange follows the transfer.
func (s *Exchanger) PutOff(now member.Time) bool {
	busy := s.incoming.Busy(now)
	s.owed = s.owed || busy
	return busy
}
