package wire

import (
	"encoding/binary"

	"github.com/hearsay-gossip/hearsay/member"
)

// startBits bounds the numbers at which a node may start to count. So a number takes six bytes
// even after a trillion writes, and JSON readers keep it exactly.
const startBits = 41

// Start returns the number after which a node numbers its writes in an epoch. It is derived from the
// anchor and the epoch in the node's record. Two processes of a node may be in the same epoch, such
// as clones that were started at the same moment. Their anchors differ, so no two of their writes
// have the same number. Without an anchor, the numbers begin with 1.
func Start(anchor [AnchorSize]byte, epoch member.Epoch) uint64 {
	if anchor == ([AnchorSize]byte{}) {
		return 0
	}
	h := mix(binary.BigEndian.Uint64(anchor[:8]) ^ 0x6c696665) // "life": makes this hash distinct
	h = mix(h ^ binary.BigEndian.Uint64(anchor[8:]))
	return mix(h^uint64(epoch)) >> (64 - startBits)
}
