package seal

import (
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"io"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// When a sender draws a new session.
const (
	// sessionPackets is far below the 2^32 packets at which AES-GCM with one
	// key needs care (SP 800-38D), and bounds what a cloned VM can repeat.
	sessionPackets = 1 << 20
	// sessionLife is how long a session lasts that seals fewer packets than that.
	sessionLife = 10 * time.Minute
	// sessionShare times the number of members is how long a session lasts, if that is more than
	// sessionLife. Each member needs the claim on each session. An idle node among n members
	// sends each of them two packets in n seconds. So claims take 5 % of its traffic, whatever n
	// is.
	sessionShare = 30 * time.Second
)

// lifeAmong returns how long a session lasts in a cluster with a number of other members.
func lifeAmong(members int) time.Duration {
	return max(sessionLife, time.Duration(members)*sessionShare)
}

// overlap is how long a receiver accepts the previous session after its successor
// appeared: far beyond what a network delays a packet.
const overlap = 30 * time.Second

// sessionKey encrypts the packets of one session. Its nonces must never repeat.
type sessionKey [keySize]byte

func (k sessionKey) aead(suite Suite) cipher.AEAD { return suite.aead(k[:]) }

// deriveKey derives the key of a session: HKDF-SHA256 (RFC 5869) of the
// ring key with the session ID as salt. The ring key itself, with random nonces, would be safe for
// only 2^32 packets, which 10,000 nodes send in six hours at 20 a second each.
func deriveKey(cluster ClusterID, key *ringKey, session sessionID) sessionKey {
	info := "hearsay v1" + string(cluster[:]) + string([]byte{byte(key.suite)})
	derived, err := hkdf.Key(sha256.New, key.secret[:], session[:], info, keySize)
	if err != nil {
		panic(err) // the length is a constant far below HKDF's limit
	}
	return sessionKey(derived)
}

// outgoing is the session with which this node seals.
type outgoing struct {
	id      sessionID
	key     *ringKey
	number  uint32 // as in its claim
	next    uint32 // the number of the session to follow it; 0 before the first
	counter uint64 // the last one used; it never falls within a session
	born    member.Time
	until   member.Time // when to check whether it is too old, which depends on the number of members
	aead    cipher.AEAD
	claim   []byte // as it travels
}

// end makes the next packet draw a new session, and never the one that follows from the
// record: a copy of this process may already use that one.
func (o *outgoing) end() { o.aead, o.next = nil, max(o.next, 1) }

// spent reports whether the session must be followed by another.
func (o *outgoing) spent(now member.Time, primary *ringKey) bool {
	return o.aead == nil || o.counter >= sessionPackets || o.key.id != primary.id || now >= o.until
}

// draw replaces the session by a new one. If random fails, the old session stays, although it must
// not be used any more, and the next packet tries again.
func (o *outgoing) draw(now member.Time, random io.Reader, anchor [AnchorSize]byte, i *Identity, epoch member.Epoch, ring *Ring) error {
	id, text, err := makeClaim(i, ring.Cluster(), epoch, o.next, anchor, random)
	if err != nil {
		return err
	}
	*o = outgoing{
		id:     id,
		key:    ring.primary(),
		number: o.next,
		next:   o.next + 1,
		born:   now,
		until:  now.Add(sessionLife),
		aead:   deriveKey(ring.Cluster(), ring.primary(), id).aead(ring.primary().suite),
		claim:  text,
	}
	return nil
}

// incoming is a peer's session, which follows from its record or was proven by a claim.
type incoming struct {
	id     sessionID
	key    KeyID // with which it is sealed, once it is opened
	window window
}

// opened reports whether a packet of the session has arrived.
func (s *incoming) opened() bool { return s.window.top > 0 }

// scratch holds the buffers of a cipher call. It is part of the box, since arguments to a
// method of an interface would otherwise escape to the heap.
type scratch struct {
	nonce [12]byte
	aad   [headerSize + member.NodeIDSize]byte
}

// set fills in the nonce (48 zero bits, then the counter) and the additional data (the header as
// sent, then the receiver).
func (s *scratch) set(head []byte, receiver [member.NodeIDSize]byte) {
	copy(s.nonce[6:], head[headerSize-counterSize:headerSize])
	copy(s.aad[:], head[:headerSize])
	copy(s.aad[headerSize:], receiver[:])
}

// nonceFor returns the nonce for a cipher. It is empty if the cipher generates its own nonces.
func (s *scratch) nonceFor(aead cipher.AEAD) []byte { return s.nonce[:aead.NonceSize()] }

// wantedReceiver stands in the place of the receiver in a request for a claim:
// the session it asks about, so that it cannot be replayed against another.
func wantedReceiver(session sessionID) (receiver [member.NodeIDSize]byte) {
	copy(receiver[:], session[:])
	return receiver
}
