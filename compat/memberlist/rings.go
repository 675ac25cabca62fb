package memberlist

import (
	"crypto/sha256"
	"errors"

	"github.com/hearsay-gossip/hearsay/seal"
)

// errPlain is returned for a change of keys that would need other sockets.
var errPlain = errors.New("keyring: a node cannot change between plaintext and encryption while it runs")

// ringOf returns the ring of a cluster: its ID is a hash of the label, and its keys are
// hashes of those given, which may be shorter than the keys of hearsay. Without keys it is
// good for plaintext only.
func ringOf(label string, keys [][]byte) (*seal.Ring, error) {
	hash := func(purpose string, secret []byte) [sha256.Size]byte {
		return sha256.Sum256(append([]byte("hearsay memberlist "+purpose+"\x00"), secret...))
	}
	id := hash("label", []byte(label))
	cluster := seal.ClusterID(id[:len(seal.ClusterID{})])
	if len(keys) == 0 {
		return seal.RingOf(cluster, hash("plain", nil)), nil
	}
	ring := seal.RingOf(cluster, hash("key", keys[0]))
	for _, key := range keys[1:] {
		var err error
		if ring, err = ring.With(hash("key", key)); err != nil {
			return nil, err
		}
	}
	return ring, nil
}

// keysChanged makes the node use the present keys of its keyring.
func (m *Memberlist) keysChanged() {
	m.keying.Lock() // else a slower call could bring back a key that was removed meanwhile
	defer m.keying.Unlock()
	keys := m.config.Keyring.GetKeys()
	err := errPlain
	if len(keys) > 0 == m.sealed {
		ring, ringErr := ringOf(m.config.Label, keys)
		if err = ringErr; err == nil {
			err = m.node.SetRing(ring)
		}
	}
	if err != nil {
		m.log.Error("keys of the keyring not taken", "err", err)
	}
}
