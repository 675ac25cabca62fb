package seal

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/member"
)

// IdentityFile is the name of a node's key file within its data directory.
const IdentityFile = "node.key"

// identityTitle is the first line of the key file; its number is the format.
const identityTitle = "hearsay node key 1"

// Identity is a node's Ed25519 key (RFC 8032). A node keeps its [member.NodeID] for as long as it
// keeps this key. An Identity is immutable and safe for concurrent use.
type Identity struct {
	key ed25519.PrivateKey
	id  member.NodeID
}

// NewIdentity draws a new identity from random, which must be cryptographic in
// production ([crypto/rand.Reader]). It fails only when random does.
func NewIdentity(random io.Reader) (*Identity, error) {
	var seed [ed25519.SeedSize]byte
	if _, err := io.ReadFull(random, seed[:]); err != nil {
		return nil, fmt.Errorf("draw node key: %w", err)
	}
	return IdentityFromSeed(seed), nil
}

// IdentityFromSeed returns the identity that follows from a 32-byte Ed25519 seed.
func IdentityFromSeed(seed [32]byte) *Identity {
	key := ed25519.NewKeyFromSeed(seed[:])
	return &Identity{key: key, id: IDOf(key.Public().(ed25519.PublicKey))}
}

// ID returns the node's identifier.
func (i *Identity) ID() member.NodeID { return i.id }

// Public returns the 32-byte public key. The caller must not change it.
func (i *Identity) Public() ed25519.PublicKey { return i.key.Public().(ed25519.PublicKey) }

// Sign returns the 64-byte signature of msg. The message must begin with a domain string of
// its kind and name the cluster, so that a signature made for one purpose cannot serve
// another.
func (i *Identity) Sign(msg []byte) []byte { return ed25519.Sign(i.key, msg) }

// IDOf returns the node of a public key: the first 16 bytes of its SHA-256.
func IDOf(pub ed25519.PublicKey) member.NodeID {
	sum := sha256.Sum256(pub)
	return member.NodeID(sum[:member.NodeIDSize])
}

// Verify reports whether pub is the key of node id and sig its signature of
// msg. Any lengths are safe to hand in.
func Verify(id member.NodeID, pub, msg, sig []byte) bool {
	return len(pub) == ed25519.PublicKeySize && IDOf(pub) == id && verify(pub, msg, sig)
}

// CreateIdentity draws an identity from random and writes it to the file
// [IdentityFile] in dir, readable by the owner alone. The file appears whole or
// not at all; an existing one is never replaced ([io/fs.ErrExist]).
func CreateIdentity(dir string, random io.Reader) (*Identity, error) {
	i, err := NewIdentity(random)
	if err != nil {
		return nil, err
	}
	if err := writeKeyFile(dir, IdentityFile, i.encode()); err != nil {
		return nil, fmt.Errorf("create node key: %w", err)
	}
	return i, nil
}

// LoadIdentity reads what [CreateIdentity] wrote. The error is
// [io/fs.ErrNotExist] when there is no key yet, [ErrKeyFileMode] when strangers
// can read it, [ErrKeyFile] when its contents are damaged.
func LoadIdentity(dir string) (*Identity, error) {
	return loadKeyFile("node key", dir, IdentityFile, decodeIdentity)
}

// encode writes two lines: the title, and the seed beside the node ID. The ID
// is derived from the seed, so it serves as the checksum of the line.
func (i *Identity) encode() []byte {
	return fmt.Appendf(nil, "%s\n%x %s\n", identityTitle, i.key.Seed(), i.id)
}

func decodeIdentity(text []byte) (*Identity, error) {
	t, err := newKeyText(text)
	if err != nil {
		return nil, err
	}
	if !t.word(identityTitle) {
		return nil, t.fault("want %q", identityTitle)
	}
	var seed [ed25519.SeedSize]byte
	if t.word(""); !t.digits(seed[:]) {
		return nil, t.fault("want %d hexadecimal digits", 2*ed25519.SeedSize)
	}
	i := IdentityFromSeed(seed)
	if !t.word(i.id.String()) || len(t.rest) > 0 {
		return nil, t.fault("key and node id do not belong together")
	}
	return i, nil
}

// verified remembers signatures that were found good, by the hash of all that went into the
// check. Gossip delivers the same record many times, and where many nodes share a process,
// to each of them. Checking a signature again costs a hundred times what it takes to find
// it here.
//
// It is a table of fixed size without locks; a signature may be in any slot of its set, so that two
// records seldom displace each other. An attacker can push entries out, which only makes us check again: only good
// signatures are ever stored.
var verified [verifiedSlots]atomic.Pointer[[sha256.Size]byte]

// verifiedSlots is enough for the records of a few thousand members beside their
// facts. 64 KiB of pointers, and 32 B more for each that is in use.
const (
	verifiedSlots = 8192
	verifiedWays  = 4 // slots in a set
)

// verify is [ed25519.Verify], but does not check a signature again that is in verified. The key must
// have its proper length.
func verify(pub ed25519.PublicKey, msg, sig []byte) bool {
	if len(sig) != ed25519.SignatureSize {
		return false
	}
	h := sha256.New() // key and signature have fixed lengths, so the parts cannot shift
	h.Write(pub)
	h.Write(sig)
	h.Write(msg)
	var sum [sha256.Size]byte
	h.Sum(sum[:0])
	set := verified[(int(sum[0])<<8|int(sum[1]))*verifiedWays%verifiedSlots:][:verifiedWays]
	slot := &set[sum[2]%verifiedWays]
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
