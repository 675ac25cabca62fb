package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/fips140"
	"errors"
	"fmt"
)

// Suite says how datagrams are sealed. Each ring key has one suite, which never changes and is not
// negotiated, because an attacker could force two nodes to use the weakest choice.
type Suite uint8

// The suites. Number 2 is kept for processors without AES instructions.
const (
	// AES256GCM counts the nonces of each session. It is the default.
	AES256GCM Suite = 1
	// AES256GCMRandom draws a random nonce for each datagram, in Go's cryptographic module.
	// GODEBUG=fips140=only allows nothing else. Datagrams are 12 bytes longer, and take longer to
	// seal.
	AES256GCMRandom Suite = 3
)

// String returns the name of the suite.
func (s Suite) String() string {
	switch s {
	case AES256GCM:
		return "AES-256-GCM"
	case AES256GCMRandom:
		return "AES-256-GCM with random nonces"
	}
	return fmt.Sprintf("suite %d", uint8(s))
}

// extra returns how many bytes more than [MaxOverhead] a packet may take.
func (s Suite) extra() int {
	if s == AES256GCMRandom {
		return len(scratch{}.nonce)
	}
	return 0
}

// defaultSuite returns the suite of rings for which none was chosen.
func defaultSuite() Suite {
	if fips140.Enforced() {
		return AES256GCMRandom
	}
	return AES256GCM
}

// aead returns the cipher of a session key.
func (s Suite) aead(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) // 32 bytes are a key of AES-256
	}
	make := cipher.NewGCM
	if s == AES256GCMRandom {
		make = cipher.NewGCMWithRandomNonce
	}
	aead, err := make(block)
	if err != nil {
		panic(err) // the block is 16 bytes, and Ring.Validate has passed
	}
	return aead
}

// ErrFIPS: GODEBUG=fips140=only forbids what a ring key needs.
var ErrFIPS = errors.New("GODEBUG=fips140=only allows no ring key of suite " + AES256GCM.String() +
	": make another ring with `hearsay init --fips`, for all nodes of the cluster")

// MaxOverhead returns the most that [Box.Seal] adds to a payload with this ring, in bytes.
func (r *Ring) MaxOverhead() int { return MaxOverhead + r.Suite().extra() }

// Validate returns an error if the ring has no key, since it was not made by this package, or if it
// has a key that this process may not use ([ErrFIPS]).
func (r *Ring) Validate() error {
	if r == nil || len(r.keys) == 0 {
		return fmt.Errorf("%w: the ring has no key: make it with NewRing or LoadRing", ErrConfig)
	}
	for _, k := range r.keys {
		if k.suite != AES256GCMRandom && fips140.Enforced() {
			return fmt.Errorf("%w: key %s: %w", ErrConfig, k.id, ErrFIPS)
		}
	}
	return nil
}

// Validate returns an error if an identity has no key, since it was not made by this
// package.
func (i *Identity) Validate() error {
	if i == nil || len(i.key) == 0 {
		return fmt.Errorf("%w: the identity has no key: make it with NewIdentity or LoadIdentity", ErrConfig)
	}
	return nil
}
