package seal

import "crypto/cipher"

const (
	// ciphersKept bounds the sessions of peers whose keys a box keeps. In a large cluster a node
	// hears from most peers rarely, and from a few often.
	ciphersKept = 16
	// busyGap is the longest pause between the packets of a busy session. Probes alone keep
	// sessions busy only in a cluster of a few nodes.
	busyGap second = 3
)

// ciphers caches the keys of recent sessions, and the ciphers of the busy ones among them. Deriving the key is
// two thirds of the work, and a key takes 32 bytes. A cipher takes 700, more than all else that is known of a peer.
type ciphers struct {
	kept  [ciphersKept]keptCipher
	hand  uint8  // the slot that was given away last
	swept second // when the ciphers of quiet sessions were dropped last
}

// keptCipher opens the packets of one session.
type keptCipher struct {
	session sessionID
	used    second // when it last opened one
	key     *ringKey
	derived sessionKey
	aead    cipher.AEAD // in the cache, nil unless the session is busy
}

// deriveCipher returns the cipher for the session of a packet.
func deriveCipher(a *arrival) keptCipher {
	k := keptCipher{session: a.session, key: a.key, derived: deriveKey(a.ring.Cluster(), a.key, a.session)}
	k.aead = k.derived.aead(a.key.suite)
	return k
}

// fits reports whether k is for the session and the ring key of a packet.
func (k *keptCipher) fits(a *arrival) bool {
	if k.key == nil || k.session != a.session {
		return false
	}
	return k.key == a.key || k.key.secret == a.key.secret
}

// ready reports whether a slot has the cipher for a packet, so that get costs nothing.
func (c *ciphers) ready(at uint8, a *arrival) bool {
	return c.kept[at].aead != nil && c.kept[at].fits(a)
}

// get returns the cipher for a packet. It makes what the slot lacks, and does not change the cache.
func (c *ciphers) get(at uint8, a *arrival) keptCipher {
	k := c.kept[at]
	if !k.fits(a) {
		return deriveCipher(a)
	}
	if k.aead == nil {
		k.aead = k.derived.aead(a.key.suite)
	}
	return k
}

// keep notes that a cipher has opened a packet. It returns the slot to pass the next time.
func (c *ciphers) keep(at uint8, k keptCipher, now second) uint8 {
	c.sweep(now)
	switch last := &c.kept[at]; {
	case last.session != k.session:
		at = c.nextSlot()
		k.aead = nil
	case now-last.used > busyGap:
		k.aead = nil
	}
	k.used = now
	c.kept[at] = k
	return at
}

// nextSlot returns the slots in turn. It skips those of busy sessions, unless all are.
func (c *ciphers) nextSlot() uint8 {
	for range ciphersKept {
		c.hand = (c.hand + 1) % ciphersKept
		if c.kept[c.hand].aead == nil {
			break
		}
	}
	return c.hand
}

// sweep drops the ciphers of sessions that are no longer busy.
func (c *ciphers) sweep(now second) {
	if now == c.swept {
		return
	}
	c.swept = now
	for i := range c.kept {
		if k := &c.kept[i]; now-k.used > busyGap {
			k.aead = nil
		}
	}
}
