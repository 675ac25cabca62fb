package metadata

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// An owner signs each write, and also its state: the list of all entries that it holds after the write. One
// verification of that stands for those of all entries, and shows that none was left out.
//
// The signature travels with the write. Under a key of its own, each write would need a second write. The hash is
// computed anew each time: an attacker could find other entries with the same sum of short hashes, and secure
// incremental hashes take kilobytes for each member.

// proof is what a replica can show of its state.
type proof struct {
	// doubtful: a version was skipped since the state was last verified, so an entry may be missing.
	doubtful bool
	// signed: signature is for the present log, which is not doubtful. It may be unverified; see [follower.check].
	signed    bool
	signature [wire.SignatureSize]byte
	sums      map[wire.Version][sha256.Size]byte // of large entries, so that a small write does not hash them again
}

const (
	// summedMin is the size from which the hash of an entry is kept. That adds a tenth to its memory at most.
	summedMin = 512
	// hashedPerVerification is about how many entries can be hashed in the time of one verification.
	hashedPerVerification = 64
)

// complete reports whether the log is known to be the one that the owner had at this version.
func (r *replica) complete() bool { return r.many == nil || !r.many.doubtful }

// unsigned reports whether a replica lacks the signature of its state. A first write needs none.
func (r *replica) unsigned() bool { return r.many != nil && !r.many.signed }

// setSignature notes that the log is complete, and keeps its signature.
func (r *replica) setSignature(signature *[wire.SignatureSize]byte) {
	if k := r.many; k != nil {
		k.doubtful, k.signed, k.signature = false, true, *signature
	}
}

// sum returns the hash of an entry. It remembers only those of entries in the log.
func (r *replica) sum(e wire.SignedEntry) [sha256.Size]byte {
	if len(e) < summedMin || r.many == nil {
		return sha256.Sum256(e)
	}
	k := r.many
	at, found := search(k.log, e.Version())
	if !found || &k.log[at][0] != &e[0] {
		return sha256.Sum256(e)
	}
	sum, known := k.sums[e.Version()]
	if !known {
		if k.sums == nil {
			k.sums = make(map[wire.Version][sha256.Size]byte)
		}
		sum = sha256.Sum256(e)
		k.sums[e.Version()] = sum
	}
	return sum
}

// logWith returns the log that a replica would have after some writes.
func (r *replica) logWith(fresh []wire.SignedEntry) []wire.SignedEntry {
	if len(fresh) == 0 {
		return r.log()
	}
	if r.version() == 0 {
		return fresh
	}
	replaced := make(map[wire.Version]bool)
	for _, e := range fresh {
		if old := r.find(string(e.Key())); old != nil {
			replaced[old.Version()] = true
		}
	}
	log := slices.DeleteFunc(slices.Clone(r.log()), func(e wire.SignedEntry) bool { return replaced[e.Version()] })
	log = append(log, fresh...)
	slices.SortFunc(log, func(a, b wire.SignedEntry) int { return cmp.Compare(a.Version(), b.Version()) })
	return log
}

// signedState returns what the signature of a state covers: that of a replica after some writes.
func (out *outlet) signedState(id member.NodeID, r *replica, fresh []wire.SignedEntry) []byte {
	b := append(out.signedPrefix(effect.DomainState), id[:]...)
	b = binary.AppendUvarint(b, uint64(r.generation))
	for _, e := range r.logWith(fresh) {
		sum := r.sum(e)
		b = append(b, sum[:]...)
	}
	out.scratch = b
	return b
}

// check verifies the writes of a delta that a replica lacks. signature, if not nil, is said to be that of
// the state after them; signed reports whether to keep it.
//
// A complete replica stays so if it skips no version. It then verifies the writes if that is cheaper, and keeps the signature
// without verifying it. If the signature is wrong, the next receiver finds out,
// and verifies each entry.
func (f *follower) check(o *owner, publicKey *[wire.PublicKeySize]byte, r *replica, fresh []wire.SignedEntry, signature *[wire.SignatureSize]byte) (valid, signed bool) {
	if signature != nil {
		skips := len(fresh) > 0 && fresh[len(fresh)-1].Version() != r.version()+wire.Version(len(fresh))
		signed = r.version() > 0 && r.complete() && !skips && len(fresh) <= 1+len(r.log())/hashedPerVerification
		if !signed && f.cfg.Keys.Verify(o.id, publicKey, f.signedState(o.id, r, fresh), signature) {
			return true, true
		}
	}
	for _, e := range fresh {
		if !f.verify(o, publicKey, r.generation, new(e.Entry())) {
			return false, false
		}
	}
	return true, signed
}

// Unsigned reports whether the signature of an owner's state is missing here.
func (t *table) Unsigned(id member.NodeID) bool {
	o := t.find(id)
	return o != nil && o != t.own && o.current.unsigned()
}

// Doubtful reports whether entries of an owner may have been left out on their way here.
func (t *table) Doubtful(id member.NodeID) bool {
	o := t.find(id)
	return o != nil && !o.current.complete()
}

// State returns the signature of an owner's state as a message without entries; nil if there is none. The
// result is valid until the next call of State.
func (s *Store) State(id member.NodeID) *wire.State {
	o := s.find(id)
	if o == nil || o.current.many == nil {
		return nil
	}
	r := &o.current
	if o == s.own && r.unsigned() {
		r.setSignature(new(s.cfg.Keys.Sign(s.signedState(id, r, nil))))
	}
	if r.unsigned() {
		return nil
	}
	v := r.version()
	s.state = wire.State{Signature: r.many.signature, Delta: wire.Delta{Owner: id, Generation: r.generation, From: v, To: v, Latest: v}}
	return &s.state
}

// Signed returns the one message that proves all metadata of an owner, followed by its signature: the state, or
// the only entry. It returns nil if there is none. The result is valid until the next call of any method.
func (s *Store) Signed(id member.NodeID) []byte {
	o := s.find(id)
	if o == nil || o.current.version() == 0 || o.current.unsigned() {
		return nil
	}
	r := &o.current
	if r.many != nil {
		return append(s.signedState(id, r, nil), r.many.signature[:]...)
	}
	e := r.only[0].Entry()
	return append(e.AppendSigned(s.signedPrefix(effect.DomainMetadata), id, r.generation), e.Signature[:]...)
}
