package admission

import "github.com/hearsay-gossip/hearsay/internal/wire"

// Hash returns the share of the rejected nodes in the root of members that list them.
func (a *Gate) Hash() uint64 { return a.hash }

// AddTo adds the shares of rejected nodes to the hashes of buckets.
func (a *Gate) AddTo(hashes []uint64) {
	for id, r := range a.rejected { //purity:ok exclusive or does not depend on the order
		hashes[wire.Bucket(id, len(hashes))] ^= r.hash
	}
}

// NoteListed records what another member knows of a rejected node. If that is listed here as gone,
// its share takes the place of the one that this node has.
func (a *Gate) NoteListed(s wire.Stamp, exchange uint32) {
	if r := a.rejected[s.ID]; r != nil {
		r.listed = exchange
		a.hash ^= r.hash
		r.hash = wire.HashClaim(s.ID, s.Claim) ^ wire.HashMetadata(s.ID, s.Generation, s.Version)
		if v, known := a.swim.Lookup(s.ID); known {
			generation, version := a.metadata.Stamp(s.ID)
			r.hash ^= wire.HashClaim(s.ID, v.Claim) ^ wire.HashMetadata(s.ID, generation, version)
		}
		a.hash ^= r.hash
	}
}

// NoteUnlisted finds the rejected nodes that another member does not list: they belong to buckets
// that e covers, and NoteListed was not called for them in this exchange.
func (a *Gate) NoteUnlisted(e *wire.Entries, exchange uint32) {
	for id, r := range a.rejected { //purity:ok each is looked at by itself
		if r.hash != 0 && r.listed != exchange && e.Covers(wire.Bucket(id, e.Buckets())) {
			a.hash ^= r.hash
			r.hash = 0
		}
	}
}

// Ignores reports whether there is nothing to say about a member that another one lists, since
// it is rejected here. A node whose protocol is obsolete is listed once it is gone.
func (a *Gate) Ignores(s wire.Stamp) bool {
	r := a.rejected[s.ID]
	if r.isObsolete() && s.Claim.State.Gone() {
		return false
	}
	return r != nil && !r.retry && s.Claim.Epoch <= r.epoch
}
