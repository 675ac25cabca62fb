package seal

import (
	"bytes"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Sizes of a ring's parts in bytes.
const (
	clusterIDSize = 16
	keySize       = 32 // AES-256, and a whole HMAC-SHA256 key
	keyIDSize     = 4
)

// ringKeysMax bounds the keys of a ring. A ring has two keys while one of them is replaced, and
// three if two operators do that at once. Sixteen leave room for operators who begin again and
// again.
const ringKeysMax = 16

// ClusterID names a cluster: 128 random bits, minted once. It is bound into
// every key, so that two clusters never merge by accident. It is no secret.
type ClusterID [clusterIDSize]byte

// String returns the ID as 32 lowercase hexadecimal digits.
func (c ClusterID) String() string { return hex.EncodeToString(c[:]) }

// Key is one secret of a ring. It is printed as its length alone, so that it never gets into a
// log.
type Key [keySize]byte

// String hides the key.
func (Key) String() string { return "key(256 bit)" }

// Format hides the key from every verb of fmt.
func (k Key) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, k.String()) }

// KeyID names a ring key in packets: the first four bytes of HMAC-SHA256(key, "kid" |
// cluster id | suite), where the suite is left out if it is [AES256GCM]. It saves trying
// all keys, and proves nothing.
type KeyID [keyIDSize]byte

// String returns the ID as 8 lowercase hexadecimal digits.
func (k KeyID) String() string { return hex.EncodeToString(k[:]) }

// MarshalText implements [encoding.TextMarshaler] with the text of String.
func (k KeyID) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler] for the text of String, in either case.
func (k *KeyID) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(keyIDSize) {
		return fmt.Errorf("%w: want %d hexadecimal digits", ErrKeyID, 2*keyIDSize)
	}
	if _, err := hex.Decode(k[:], text); err != nil {
		return fmt.Errorf("%w: %w", ErrKeyID, err)
	}
	return nil
}

// Errors of changes to a ring.
var (
	// ErrKeyID: the text is no ID of a key.
	ErrKeyID = errors.New("not the id of a ring key")
	// ErrRingKey: the ring has no key of that ID.
	ErrRingKey = errors.New("no such ring key")
	// ErrRingPrimary: the primary key cannot be taken away.
	ErrRingPrimary = errors.New("ring key is the primary")
	// ErrRingFull: the ring holds as many keys as it may, or another key
	// already has this ID.
	ErrRingFull = errors.New("ring has no room for the key")
)

// ringKey is a key with its precomputed ID.
type ringKey struct {
	id     KeyID
	secret Key
	suite  Suite
}

// Ring is a cluster's identifier and its shared keys. A node seals with the primary key, and opens
// with any of the keys. A ring is immutable: each change returns a new ring, to be passed to
// [Box.SetRing] and [Streams.SetRing]. It is safe for concurrent use.
type Ring struct {
	cluster ClusterID
	keys    []*ringKey // the primary first; IDs are distinct
}

// NewRing mints a cluster: a random ID and one random key. Its suite is [AES256GCM] or,
// under GODEBUG=fips140=only, [AES256GCMRandom].
func NewRing(random io.Reader) (*Ring, error) { return NewRingOf(defaultSuite(), random) }

// NewRingOf is [NewRing] with a suite.
func NewRingOf(suite Suite, random io.Reader) (*Ring, error) {
	var cluster ClusterID
	if _, err := io.ReadFull(random, cluster[:]); err != nil {
		return nil, fmt.Errorf("draw cluster id: %w", err)
	}
	secret, err := NewKey(random)
	if err != nil {
		return nil, err
	}
	return &Ring{cluster: cluster, keys: []*ringKey{newRingKey(cluster, secret, suite)}}, nil
}

// NewKey draws a ring key.
func NewKey(random io.Reader) (Key, error) {
	var secret Key
	if _, err := io.ReadFull(random, secret[:]); err != nil {
		return Key{}, fmt.Errorf("draw ring key: %w", err)
	}
	return secret, nil
}

// RingOf returns the ring of a cluster with one key, its primary. Its suite is that of
// [NewRing].
func RingOf(cluster ClusterID, primary Key) *Ring {
	return &Ring{cluster: cluster, keys: []*ringKey{newRingKey(cluster, primary, defaultSuite())}}
}

// DevRing derives a whole ring from a cluster's name, so that nodes on one machine find
// each other without a file. Anybody who knows the name knows the key: use it for
// development on loopback only.
func DevRing(name string) *Ring {
	// The first step of HKDF by hand: under GODEBUG=fips140=only the package takes no
	// secret as short as a name.
	extract := hmac.New(sha256.New, make([]byte, sha256.Size))
	extract.Write([]byte(name))
	material, err := hkdf.Expand(sha256.New, extract.Sum(nil), "hearsay dev ring", clusterIDSize+keySize)
	if err != nil {
		panic(err) // the length is a constant far below HKDF's limit
	}
	return RingOf(ClusterID(material[:clusterIDSize]), Key(material[clusterIDSize:]))
}

func newRingKey(cluster ClusterID, secret Key, suite Suite) *ringKey {
	mac := hmac.New(sha256.New, secret[:])
	mac.Write([]byte("kid"))
	mac.Write(cluster[:])
	if suite != AES256GCM {
		mac.Write([]byte{byte(suite)})
	}
	return &ringKey{id: KeyID(mac.Sum(nil)[:keyIDSize]), secret: secret, suite: suite}
}

// Cluster returns the cluster's identifier.
func (r *Ring) Cluster() ClusterID { return r.cluster }

// Primary returns the ID of the key that seals.
func (r *Ring) Primary() KeyID { return r.primary().id }

// Suite returns how the primary key seals.
func (r *Ring) Suite() Suite { return r.primary().suite }

// KeyIDs returns the IDs of all keys, the primary first. The slice is the
// caller's.
func (r *Ring) KeyIDs() []KeyID {
	ids := make([]KeyID, len(r.keys))
	for i, k := range r.keys {
		ids[i] = k.id
	}
	return ids
}

// Secret returns the key of an ID, to be delivered to another node over a
// stream, and false when the ring has none.
func (r *Ring) Secret(id KeyID) (Key, bool) {
	k := r.find(id)
	if k == nil {
		return Key{}, false
	}
	return k.secret, true
}

// SuiteOf returns the suite of the key with that ID, or 0 if the ring has no such key.
func (r *Ring) SuiteOf(id KeyID) Suite {
	k := r.find(id)
	if k == nil {
		return 0
	}
	return k.suite
}

// With returns the ring with one more key, which opens but does not seal. The key gets the suite of
// the primary. Adding a key that the ring already has changes nothing.
func (r *Ring) With(secret Key) (*Ring, error) {
	suite := defaultSuite()
	if len(r.keys) > 0 {
		suite = r.primary().suite
	}
	return r.WithSuite(secret, suite)
}

// WithSuite is [Ring.With] with a suite: for a cluster that changes to another one.
func (r *Ring) WithSuite(secret Key, suite Suite) (*Ring, error) {
	k := newRingKey(r.cluster, secret, suite)
	if old := r.find(k.id); old != nil {
		if old.secret == secret {
			return r, nil
		}
		return nil, fmt.Errorf("install key %s: %w", k.id, ErrRingFull)
	}
	if len(r.keys) == ringKeysMax {
		return nil, fmt.Errorf("install key %s: %w", k.id, ErrRingFull)
	}
	return &Ring{cluster: r.cluster, keys: append(slices.Clone(r.keys), k)}, nil
}

// Use returns the ring with another of its keys as the primary.
func (r *Ring) Use(id KeyID) (*Ring, error) {
	k := r.find(id)
	if k == nil {
		return nil, fmt.Errorf("use key %s: %w", id, ErrRingKey)
	}
	keys := []*ringKey{k}
	for _, other := range r.keys {
		if other != k {
			keys = append(keys, other)
		}
	}
	return &Ring{cluster: r.cluster, keys: keys}, nil
}

// Without returns the ring without one of its keys. A key it does not have
// changes nothing; the primary is refused.
func (r *Ring) Without(id KeyID) (*Ring, error) {
	if r.Primary() == id {
		return nil, fmt.Errorf("remove key %s: %w", id, ErrRingPrimary)
	}
	keys := slices.DeleteFunc(slices.Clone(r.keys), func(k *ringKey) bool { return k.id == id })
	return &Ring{cluster: r.cluster, keys: keys}, nil
}

// Equal reports whether both rings hold the same cluster, keys and primary,
// whatever the order of the other keys.
func (r *Ring) Equal(other *Ring) bool {
	return bytes.Equal(r.encode(), other.encode())
}

func (r *Ring) primary() *ringKey { return r.keys[0] }

// find returns the key of an ID, or nil. Rings hold one to three keys: a scan
// is the fastest index.
func (r *Ring) find(id KeyID) *ringKey {
	for _, k := range r.keys {
		if k.id == id {
			return k
		}
	}
	return nil
}
