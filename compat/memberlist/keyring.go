package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// Keyring holds the keys that a cluster shares. The primary key encrypts; any of them
// decrypts. Changes take effect at once in the nodes that use the keyring.
type Keyring struct {
	mu        sync.Mutex
	keys      [][]byte // the primary first
	followers sync.Map // each *Memberlist that is told of changes
}

// ValidateKey returns an error unless a key has 16, 24 or 32 bytes.
func ValidateKey(key []byte) error {
	switch len(key) {
	case 16, 24, 32:
		return nil
	default:
		return fmt.Errorf("key of %d bytes: want 16, 24 or 32", len(key))
	}
}

// NewKeyring returns a keyring with some keys and a primary one, which need not be among
// them. Without any key there is no encryption.
func NewKeyring(keys [][]byte, primaryKey []byte) (*Keyring, error) {
	k := &Keyring{}
	if len(keys) == 0 && len(primaryKey) == 0 {
		return k, nil
	}
	if len(primaryKey) == 0 {
		return nil, errors.New("keyring: primary key is missing")
	}
	for _, key := range slices.Concat([][]byte{primaryKey}, keys) {
		if err := k.AddKey(key); err != nil {
			return nil, err
		}
	}
	return k, nil
}

// AddKey adds a key of 16, 24 or 32 bytes that decrypts and does not encrypt yet. The first key
// of an empty keyring is its primary. A key that is there already changes nothing.
func (k *Keyring) AddKey(key []byte) error {
	if err := ValidateKey(key); err != nil {
		return err
	}
	return k.change(func() error {
		if k.index(key) < 0 {
			k.keys = append(slices.Clone(k.keys), bytes.Clone(key))
		}
		return nil
	})
}

// UseKey makes a key of the ring the primary.
func (k *Keyring) UseKey(key []byte) error {
	return k.change(func() error {
		i := k.index(key)
		if i < 0 {
			return errors.New("keyring: it has no such key")
		}
		k.keys = slices.Concat([][]byte{k.keys[i]}, k.keys[:i], k.keys[i+1:])
		return nil
	})
}

// RemoveKey removes a key; not the primary. A key that is not there changes nothing. Connections to
// nodes that have no other key of the ring end within a second.
func (k *Keyring) RemoveKey(key []byte) error {
	return k.change(func() error {
		switch i := k.index(key); {
		case i == 0:
			return errors.New("keyring: the primary key cannot be removed")
		case i > 0:
			k.keys = slices.Concat(k.keys[:i], k.keys[i+1:])
		}
		return nil
	})
}

// GetKeys returns all keys, the primary first. They must not be changed.
func (k *Keyring) GetKeys() [][]byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.keys)
}

// GetPrimaryKey returns the key that encrypts, nil if there is none.
func (k *Keyring) GetPrimaryKey() (key []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.keys) > 0 {
		key = k.keys[0]
	}
	return key
}

func (k *Keyring) index(key []byte) int {
	return slices.IndexFunc(k.keys, func(have []byte) bool { return bytes.Equal(have, key) })
}

// change runs f under the lock and tells the followers if it succeeds.
func (k *Keyring) change(f func() error) error {
	k.mu.Lock()
	err := f()
	k.mu.Unlock()
	if err != nil {
		return err
	}
	for m := range k.followers.Range {
		m.(*Memberlist).keysChanged()
	}
	return nil
}
