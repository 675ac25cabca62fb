package core

import (
	"github.com/hearsay-gossip/hearsay/core/metadata"
	"github.com/hearsay-gossip/hearsay/wire"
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
func (s *sync) bucketHashes(n int) []uint64 {
	if cap(s.hashes) < n {
		s.hashes = make([]uint64, n)
	}
	hashes := s.hashes[:n]
	clear(hashes)
	s.swim.HashBuckets(hashes)
	for i := range s.swim.Len() {
		id := s.swim.IDOf(i)
		hashes[wire.Bucket(id, n)] ^= s.metadata.HashOf(id)
	}
	s.admission.addTo(hashes)
	return hashes
}

// onDigest answers with what this node knows of the members in the buckets that differ.
func (s *sync) onDigest(now Time, from Peer, d *wire.Digest) {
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
	if !differ {
		return
	}
	encoded := s.encoded[:0]
	for i := range s.swim.Len() {
		if entries.Covers(wire.Bucket(s.swim.IDOf(i), n)) {
			stamp := s.stamp(now, i)
			encoded = wire.AppendStamp(encoded, &stamp)
		}
	}
	s.encoded = encoded
	s.entries = entries
	s.entries.SetStamps(encoded)
	s.out.Open(from.ID, from.Addr, from.Lane)
	s.out.Add(&s.entries)
}

// stamp returns how much this node knows of member i: the claim about it, and the version of its
// metadata.
func (s *sync) stamp(now Time, i int) (stamp wire.Stamp) {
	s.swim.Stamp(now, i, &stamp)
	stamp.Generation, stamp.Version = s.metadata.Stamp(stamp.ID)
	return stamp
}

// onEntries sends what the peer lacks, and asks for what this node lacks. Before that, it handles
// the stamps that list a member as dead or left.
func (s *sync) onEntries(now Time, from Peer, e *wire.Entries) {
	s.swim.Compared(now, from.ID)
	s.pass++
	walk := *e
	for theirs := (wire.Stamp{}); walk.Next(&theirs); {
		s.swim.OnStamp(now, from, &theirs)
		s.swim.Mark(theirs.ID, s.pass)
		s.admission.noteListed(&theirs, s.pass)
	}
	s.admission.noteUnlisted(e, s.pass)
	reply := s.startReply(from)
	walk = *e
	for theirs := (wire.Stamp{}); walk.Next(&theirs); {
		s.answerStamp(now, &reply, &theirs)
	}
	for i := range s.swim.Len() {
		if id := s.swim.IDOf(i); e.Covers(wire.Bucket(id, e.Buckets())) && !s.swim.Marked(i, s.pass) {
			reply.introduce(now, id, 0, 0)
		}
	}
}

// answerStamp handles one member that the peer has listed. It sends what the peer lacks of that
// member, and asks for what this node lacks.
func (s *sync) answerStamp(now Time, reply *reply, theirs *wire.Stamp) {
	if s.admission.ignores(theirs) {
		return
	}
	w := &s.want
	*w = wire.Want{ID: theirs.ID}
	switch c := s.swim.Compare(theirs); {
	case c < 0:
		reply.standingOf(now, theirs.ID)
	case c > 0:
		w.Record = s.swim.WantsRecord(theirs)
	}
	_, epoch, current := s.swim.Owner(theirs.ID)
	switch c := s.metadata.Compare(theirs); {
	case !current && !w.Record: // it has left, or this node does not want its record
	case c > 0 && theirs.Generation < metadata.FirstGeneration(epoch): // from before it restarted
	case c < 0:
		reply.addMetadata(theirs.ID, theirs.Generation, theirs.Version)
	case c > 0:
		w.Metadata = true
		w.Generation, w.From = s.metadata.Wanted(theirs.ID)
	}
	if w.Record || w.Metadata {
		reply.next()
		s.out.Add(w)
	}
}

// onWant sends what was asked for.
func (s *sync) onWant(now Time, from Peer, w *wire.Want) {
	reply := s.startReply(from)
	switch {
	case w.Record && w.Metadata:
		reply.introduce(now, w.ID, w.Generation, w.From)
	case w.Record:
		reply.next()
		s.swim.Introduce(now, w.ID)
	case w.Metadata:
		reply.addMetadata(w.ID, w.Generation, w.From)
	}
}
