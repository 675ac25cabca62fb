package sim

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// shiftSeed maps [Options.Seed] to the random seed of a cluster. Only the tests of this package replace it,
// to check that they pass with any seed.
var shiftSeed = func(seed uint64) uint64 { return seed }

// stream returns the generator of one name under a random seed. Each purpose has its own generator,
// so that removing one fault does not change the others.
func stream(seed uint64, name string) *rand.Rand {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], seed)
	sum := sha256.Sum256(append(b[:], name...))
	return rand.New(rand.NewPCG(binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])))
}

// anchor returns core.Config.Anchor, the random ID of a process, for one run of a node.
func anchor(seed uint64, node int, life uint64) (a [wire.AnchorSize]byte) {
	binary.BigEndian.PutUint64(a[:], draw.Mix(seed^uint64(node)<<32^life))
	return a
}

// fate is a source of random bits for one packet: a hash of the seed, the link and the number of
// the packet on it. So what happens on one link does not depend on the traffic of another.
type fate struct{ state uint64 }

func fateOf(seed uint64, from, to int, packet uint64) fate {
	return fate{draw.Mix(draw.Mix(seed^uint64(from)<<32^uint64(to)) ^ packet)}
}

func (f *fate) next() uint64 {
	f.state += 0x9e3779b97f4a7c15
	return draw.Mix(f.state)
}

// hits reports true with probability p, in millionths.
func (f *fate) hits(millionths uint32) bool {
	if millionths == 0 {
		return false
	}
	hi, _ := bits.Mul64(f.next(), 1_000_000)
	return hi < uint64(millionths)
}

// within returns a duration in [0, d).
func (f *fate) within(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	hi, _ := bits.Mul64(f.next(), uint64(d))
	return time.Duration(hi)
}
