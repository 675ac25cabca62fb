package wire

import (
	"encoding/binary"

	"github.com/hearsay-gossip/hearsay/member"
)

// HashClaim returns what one member's claim adds to the [Root], by exclusive or. Suspect counts
// as alive. A suspicion ends soon, by a refutation or a death, and should not start an
// anti-entropy exchange.
func HashClaim(id member.NodeID, c member.Claim) uint64 {
	state := c.State
	if state == member.Suspect {
		state = member.Alive
	}
	h := hashID(id)
	h = mix(h ^ uint64(c.Epoch))
	h = mix(h ^ uint64(c.Incarnation))
	return mix(h ^ uint64(state))
}

// HashMetadata returns what the metadata of one owner adds to the [Root], by exclusive or: nothing
// before its first write.
func HashMetadata(owner member.NodeID, g Generation, v Version) uint64 {
	if v == 0 {
		return 0
	}
	h := mix(hashID(owner) ^ 0x66616374) // "fact": keeps this hash distinct from HashClaim
	h = mix(h ^ uint64(g))
	return mix(h ^ uint64(v))
}

// Bucket returns the bucket of a member. The number of buckets must be a power of two. The result
// is taken from the first two bytes of the ID, which is itself a hash.
func Bucket(id member.NodeID, buckets int) int {
	return (int(id[0])<<8 | int(id[1])) & (buckets - 1)
}

func hashID(id member.NodeID) uint64 {
	return mix(mix(binary.BigEndian.Uint64(id[:8])) ^ binary.BigEndian.Uint64(id[8:]))
}

// mix is a bijection on 64 bits in which every input bit reaches every output
// bit: two rounds of multiply and shift (the finaliser of MurmurHash3).
func mix(h uint64) uint64 {
	h ^= h >> 33
	h *= 0xff51afd7ed558ccd
	h ^= h >> 33
	h *= 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
