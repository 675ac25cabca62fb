package seal

import (
	"crypto/cipher"
	"net/netip"

	"github.com/hearsay-gossip/hearsay/member"
)

// arrival is a packet on its way through Open.
type arrival struct {
	header
	now    member.Time
	from   netip.Addr
	packet []byte
	ring   *Ring
	key    *ringKey
}

// open checks cheap things first: size, version, key ID, session and budgets. Then it decrypts the
// packet, and only then looks at its counter and its payload.
func (b *Box) open(dst []byte, now member.Time, from netip.Addr, packet []byte) ([]byte, Peer, Reason) {
	h, why := parseHeader(packet)
	if why != 0 {
		return nil, Peer{}, why
	}
	a := arrival{header: h, now: now, from: from, packet: packet, ring: b.ring.Load()}
	if a.key = a.ring.find(h.key); a.key == nil {
		return nil, Peer{}, UnknownKey
	}
	b.in.Lock()
	defer b.in.Unlock()
	var payload []byte
	var sender Peer
	if p, s := b.peers.find(h.session, now); p == nil {
		payload, sender, why = b.openUnknown(dst, &a)
	} else {
		payload, sender, why = b.openKnown(dst, &a, p, s)
	}
	if why == 0 && b.refuse != nil && b.refuse(sender.ID, h.key) {
		return nil, Peer{}, Expelled
	}
	return payload, sender, why
}

// openKnown opens a packet of a session that is known to be a peer's.
func (b *Box) openKnown(dst []byte, a *arrival, p *peer, s *incoming) ([]byte, Peer, Reason) {
	if s.opened() && s.key != a.header.key {
		return nil, Peer{}, AuthFail
	}
	if !b.in.ciphers.ready(p.cipher, a) {
		if s.opened() && !b.in.again.allow(a.now, derivationRate) || !s.opened() && !b.affords(a) {
			return nil, Peer{}, SessionLimited
		}
	}
	k := b.in.ciphers.get(p.cipher, a)
	plain, why := b.decrypt(dst, a, k.aead)
	if why != 0 {
		return nil, Peer{}, why
	}
	p.cipher = b.in.ciphers.keep(p.cipher, k, secondOf(a.now))
	if a.kind == kindWanted {
		if _, why := b.peers.receive(p, s, a, prelude{}); why != 0 {
			return nil, Peer{}, why
		}
		return b.takeWanted(plain)
	}
	pre, payload, ok := parsePrelude(plain)
	if !ok {
		return nil, Peer{}, Malformed
	}
	peer, why := b.peers.receive(p, s, a, pre)
	if why != 0 {
		return nil, Peer{}, why
	}
	return payload, peer, 0
}

// affords reports whether the budgets allow one more new session, and charges them.
func (b *Box) affords(a *arrival) bool {
	return b.in.sources.allow(a.now, a.from) && b.in.derivations.allow(a.now, derivationRate)
}

// openUnknown opens a packet of a session not seen before. Deriving the session's key is
// expensive, so a budget limits it, and nothing is stored before the claim has been
// verified. Otherwise anyone could fill the table of sessions with forged packets.
func (b *Box) openUnknown(dst []byte, a *arrival) ([]byte, Peer, Reason) {
	if !b.affords(a) {
		return nil, Peer{}, SessionLimited
	}
	k := deriveCipher(a)
	plain, why := b.decrypt(dst, a, k.aead)
	if why != 0 {
		return nil, Peer{}, why
	}
	if a.kind == kindWanted {
		return b.takeWanted(plain)
	}
	pre, payload, ok := parsePrelude(plain)
	if !ok {
		return nil, Peer{}, Malformed
	}
	if pre.claim == nil {
		return nil, Peer{}, SessionUnproven
	}
	return b.prove(a, k, parseClaim(pre.claim), pre, payload)
}

// prove verifies the claim on a session, and adds the session to the table.
func (b *Box) prove(a *arrival, k keptCipher, c claim, pre prelude, payload []byte) ([]byte, Peer, Reason) {
	if c.id == b.identity.ID() {
		return nil, Peer{}, WrongReceiver
	}
	if why := b.peers.stale(c); why != 0 {
		if why == Outdated && !b.in.told.allow(a.now, tellRate) {
			why = Replay
		}
		return nil, Peer{ID: c.id, Epoch: c.epoch}, why
	}
	if !b.in.verifies.allow(a.now, verifyRate) {
		return nil, Peer{}, SessionLimited
	}
	if !c.verify(pre.claim, a.ring.Cluster(), a.session) {
		return nil, Peer{}, SigFail
	}
	p, peer := b.peers.prove(c, a, pre)
	p.cipher = b.in.ciphers.keep(p.cipher, k, secondOf(a.now))
	return payload, peer, 0
}

// takeWanted takes a request for our claim: 16 bytes, the node that asks.
func (b *Box) takeWanted(plain []byte) ([]byte, Peer, Reason) {
	if len(plain) != wantedSize {
		return nil, Peer{}, Malformed
	}
	b.peers.wanted(member.NodeID(plain))
	return nil, Peer{}, 0
}

// decrypt authenticates a packet and appends its plaintext to dst.
func (b *Box) decrypt(dst []byte, a *arrival, aead cipher.AEAD) ([]byte, Reason) {
	b.in.set(a.packet, b.receiverOf(a))
	plain, err := aead.Open(dst, b.in.nonceFor(aead), a.packet[headerSize:], b.in.aad[:])
	if err != nil {
		return nil, AuthFail
	}
	return plain[len(dst):], 0
}

// receiverOf returns what must stand in the additional data for a packet to be ours.
func (b *Box) receiverOf(a *arrival) [member.NodeIDSize]byte {
	switch a.kind {
	case kindPeer:
		return b.identity.ID()
	case kindWanted:
		return wantedReceiver(b.peers.ownSession())
	}
	return [member.NodeIDSize]byte{}
}
