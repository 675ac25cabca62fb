package seal

import "crypto/cipher"

const (
	// ciphersKept bounds the ciphers that a box keeps for the sessions of its peers. One takes
	// 700 bytes, more than all else that is known of a peer, and two microseconds to derive
	// again.
	ciphersKept = 16
	// ciphersPassed is the least number of slots that the clock hand passes for each new session.
	// So a session that is not used again soon is evicted even while there is room. In a large
	// cluster a node hears from most peers rarely, and from a few often.
	ciphersPassed = 4
)

// ciphers caches the ciphers of busy sessions. A session gets a slot when its first packet is
// opened. Its cipher is stored at the second packet, if the session still has the slot. Eviction
// uses the clock algorithm: a hand goes round, and frees the slots that were not used since its
// last pass.
type ciphers struct {
	kept [ciphersKept]keptCipher
	hand uint8
}

type keptCipher struct {
	session sessionID
	used    bool // since the hand passed it
	key     *ringKey
	aead    cipher.AEAD // nil before the second packet
}

// find returns the cipher of a session if the given slot holds it, else nil.
func (c *ciphers) find(at uint8, session sessionID, key *ringKey) cipher.AEAD {
	k := &c.kept[at]
	if k.session != session || k.aead == nil || k.key != key && k.key.secret != key.secret {
		return nil
	}
	k.used = true
	return k.aead
}

// keep offers a cipher to the cache after find has missed. It returns the slot to pass to find the
// next time.
func (c *ciphers) keep(at uint8, session sessionID, key *ringKey, aead cipher.AEAD) uint8 {
	if c.kept[at].session == session {
		c.kept[at] = keptCipher{session: session, used: true, key: key, aead: aead}
		return at
	}
	for passed, found := 0, false; passed < ciphersPassed || !found; passed++ {
		if k := &c.kept[c.hand]; k.used {
			k.used = false
		} else {
			*k, at, found = keptCipher{}, c.hand, true
		}
		c.hand = (c.hand + 1) % ciphersKept
	}
	c.kept[at].session = session
	return at
}
