// Package sigcache remembers good Ed25519 signatures. Gossip delivers the same record many times, and checking a
// signature again costs a hundred times what it takes to find it in a cache.
//
// The nodes of a process normally share one cache, in package seal. That saves tests and the demo most of their
// checks, but it would flatter a benchmark, which therefore calls [Separate].
package sigcache

import (
	"crypto/ed25519"
	"crypto/sha256"
	"sync/atomic"
)

// slots is enough for the records of a few thousand members beside their
// facts. 64 KiB of pointers, and 32 B more for each that is in use.
const (
	slots = 8192
	ways  = 4 // slots in a set
)

// Cache holds the hash of all that went into each successful check. The zero value is empty, and it is safe for
// concurrent use.
//
// It is a table of fixed size without locks; a signature may be in any slot of its set, so that two
// records seldom displace each other. An attacker can push entries out, which only makes us check again: only good
// signatures are ever stored.
type Cache [slots]atomic.Pointer[[sha256.Size]byte]

// Verify is [ed25519.Verify], but does not check a signature again that is in the cache. The key must
// have its proper length.
func (c *Cache) Verify(pub ed25519.PublicKey, msg, sig []byte) bool {
	if len(sig) != ed25519.SignatureSize {
		return false
	}
	h := sha256.New() // key and signature have fixed lengths, so the parts cannot shift
	h.Write(pub)
	h.Write(sig)
	h.Write(msg)
	var sum [sha256.Size]byte
	h.Sum(sum[:0])
	set := c[(int(sum[0])<<8|int(sum[1]))*ways%slots:][:ways]
	slot := &set[sum[2]%ways]
	for i := range set {
		switch known := set[i].Load(); {
		case known == nil:
			slot = &set[i]
		case *known == sum:
			return true
		}
	}
	if !ed25519.Verify(pub, msg, sig) {
		return false
	}
	kept := sum // the only copy that has to outlive this call
	slot.Store(&kept)
	return true
}

var separate atomic.Bool

// Separate gives a cache of its own to each node that this process starts from now on. It applies to the whole
// process, because some benchmarks start their nodes through other people's programs.
func Separate() { separate.Store(true) }

// ForNode returns the cache of a new node, or nil if the node shares that of the process.
func ForNode() *Cache {
	if !separate.Load() {
		return nil
	}
	return new(Cache)
}
