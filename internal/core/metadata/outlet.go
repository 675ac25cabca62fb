package metadata

import (
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// outlet signs writes, checks signatures, and spreads and reports new writes.
type outlet struct {
	cfg     Config
	scratch []byte
	slack   effect.Slack // of scratch
	message wire.MetaWrite
	advert  wire.Advert
}

func (out *outlet) signedPrefix(domain string) []byte {
	out.scratch = append(append(out.scratch[:0], domain...), out.cfg.Cluster[:]...)
	return out.scratch
}

func (out *outlet) verify(o *owner, publicKey *[wire.PublicKeySize]byte, g wire.Generation, e *wire.Entry) bool {
	out.scratch = e.AppendSigned(out.signedPrefix(effect.DomainMetadata), o.id, g)
	return out.cfg.Keys.Verify(o.id, publicKey, out.scratch, &e.Signature)
}

// fits reports whether a write is small enough for one message.
func fits(e wire.SignedEntry) bool { return len(e.Key())+len(e.Value()) <= effect.InlineMax }

// spread spreads a write as a rumor if it is small. Otherwise it spreads an announcement, and
// members fetch the write.
func (out *outlet) spread(o *owner, e wire.SignedEntry, hops uint8) {
	key := effect.RumorKey{Kind: effect.MetaWrite, Subject: o.id, Detail: hashKey(e.Key())}
	if !fits(e) {
		out.advert = wire.Advert{Owner: o.id, Generation: o.current.generation, Version: e.Version()}
		out.cfg.Out.Spread(key, &out.advert)
		return
	}
	out.message = wire.MetaWrite{Owner: o.id, Generation: o.current.generation, Hops: hops, Entry: e.Entry()}
	out.cfg.Out.Spread(key, &out.message)
	out.message = wire.MetaWrite{} // it would keep a replaced value in memory
}

// hashKey returns the FNV-1a hash of a key. If two keys have the same hash, the rumor of the later
// write replaces the other one, which then arrives by anti-entropy.
func hashKey(key []byte) uint64 {
	h := uint64(14695981039346656037)
	for _, b := range key {
		h = (h ^ uint64(b)) * 1099511628211
	}
	return h
}

// report reports a write.
func (out *outlet) report(id member.NodeID, e wire.SignedEntry, hops uint8) {
	if e.Tombstone() {
		out.reportDeleted(id, e, hops)
		return
	}
	out.cfg.Out.Report(effect.Event{Kind: effect.MetaSet, ID: id, Key: string(e.Key()), Value: e.Value(), Hops: hops})
}

// reportDeleted reports that the key of a write has no value any more.
func (out *outlet) reportDeleted(id member.NodeID, e wire.SignedEntry, hops uint8) {
	out.cfg.Out.Report(effect.Event{Kind: effect.MetaDeleted, ID: id, Key: string(e.Key()), Hops: hops})
}
