package seal

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/member"
)

// defaultMaxSessions is two sessions, the current and the previous, for each of 16,384 members.
// Nodes set it by the size of their member table.
const defaultMaxSessions = 2 * 16_384

// Errors of [NewBox] and [Box.Seal].
var (
	// ErrConfig: a field of a configuration is missing or out of range.
	ErrConfig = errors.New("seal config")
	// ErrTooLong: the payload exceeds [MaxPayload].
	ErrTooLong = errors.New("payload too long to encrypt")
)

// Config says how a [Box] is made.
type Config struct {
	// Identity is this node's key. Required.
	Identity *Identity
	// Ring holds the cluster's ID and keys. Required; an insecure box uses only
	// the ID.
	Ring *Ring
	// Epoch is the present epoch of the node. It must be greater than at every earlier start with
	// this identity. Otherwise peers refuse the packets of the node as replays.
	Epoch member.Epoch
	// Rand draws session IDs; nil means [crypto/rand.Reader]. Anything weaker
	// than that is for tests.
	Rand io.Reader
	// MaxSessions is how many sessions of peers are remembered, two for each peer. 0 means
	// 32,768, enough for 16,384 members. With fewer than two for each member, peers are forgotten
	// and must prove who they are again and again, at 57 microseconds each time.
	MaxSessions int
	// Insecure sends plaintext with a checksum and the cluster's ID, and
	// believes what others write about themselves. A sealed box never accepts
	// such packets, nor an insecure one sealed ones.
	Insecure bool
	// Refuse, if not nil, reports whether a peer is refused as [Expelled] although it has proven a key of
	// the ring. It must not block. An insecure box does not call it.
	Refuse func(peer member.NodeID, proven KeyID) bool
}

// Peer is the sender of an opened packet. In an insecure box it is only what
// the packet says.
type Peer struct {
	ID    member.NodeID
	Epoch member.Epoch
}

// Box seals datagrams for the members of a cluster and opens theirs. It is safe
// for concurrent use; calls to Seal exclude each other, and so do calls to
// Open, but one Seal and one Open run side by side.
type Box struct {
	identity *Identity
	epoch    atomic.Uint64
	insecure bool
	refuse   func(member.NodeID, KeyID) bool
	anchor   [AnchorSize]byte
	ring     atomic.Pointer[Ring]
	peers    peers

	out struct {
		sync.Mutex
		scratch
		session outgoing
		random  io.Reader
		ack     [ackSize]byte
		wanted  pacer
	}
	in struct {
		sync.Mutex
		scratch
		sources     sources
		derivations pacer // limits key derivations for new sessions
		again       pacer // the same for known sessions whose cipher is not cached
		verifies    pacer
		told        pacer // limits notices to nodes that send from an earlier epoch
		ciphers     ciphers
	}
}

// NewBox returns a box. If the configuration is invalid, it returns all problems at once, each an
// [ErrConfig]. Any other error comes from the source of randomness.
func NewBox(cfg Config) (*Box, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	b := &Box{identity: cfg.Identity, insecure: cfg.Insecure, refuse: cfg.Refuse}
	b.epoch.Store(uint64(cfg.Epoch))
	b.ring.Store(cfg.Ring)
	b.out.random = cfg.Rand
	if b.out.random == nil {
		b.out.random = rand.Reader
	}
	if !b.insecure {
		var err error
		if b.anchor, err = newAnchor(b.out.random); err != nil {
			return nil, err
		}
	}
	b.peers.init(max(1, cmp.Or(cfg.MaxSessions, defaultMaxSessions)/2))
	return b, nil
}

func (c Config) validate() error {
	var problems []error
	if c.Identity == nil {
		problems = append(problems, fmt.Errorf("%w: no identity", ErrConfig))
	} else if err := c.Identity.Validate(); err != nil {
		problems = append(problems, err)
	}
	if c.Ring == nil {
		problems = append(problems, fmt.Errorf("%w: no ring", ErrConfig))
	} else if err := c.Ring.Validate(); err != nil && !(c.Insecure && errors.Is(err, ErrFIPS)) {
		problems = append(problems, err)
	}
	if c.MaxSessions < 0 {
		problems = append(problems, fmt.Errorf("%w: max sessions %d is negative", ErrConfig, c.MaxSessions))
	}
	return errors.Join(problems...)
}

// SetRing makes the box use another ring of the same cluster from now on: it
// seals with the new primary, and refuses at once what was sealed with a key
// that is gone.
func (b *Box) SetRing(ring *Ring) error {
	if err := checkNext(ring, b.ring.Load(), b.insecure); err != nil {
		return err
	}
	b.ring.Store(ring)
	return nil
}

var errNoRing = errors.New("set ring: no ring given")

// checkNext returns an error if a node must not change from the ring now to the ring next.
func checkNext(next, now *Ring, insecure bool) error {
	if next == nil {
		return errNoRing
	}
	if next.Cluster() != now.Cluster() {
		return fmt.Errorf("set ring: %w", WrongCluster)
	}
	if err := next.Validate(); err != nil && !(insecure && errors.Is(err, ErrFIPS)) {
		return fmt.Errorf("set ring: %w", err)
	}
	return nil
}

// Renew makes the next Seal begin a new session. Call it when the clock has jumped: the host was
// suspended, or the memory of its virtual machine was copied. Two copies would seal different
// packets with the same counters.
func (b *Box) Renew() {
	b.out.Lock()
	defer b.out.Unlock()
	b.out.session.end()
}

// Advance moves the box to a later epoch, with a new session. It is for a node that has
// found out that it was in a later epoch before: peers refuse what it seals as a replay. An
// epoch that is not later changes nothing.
func (b *Box) Advance(epoch member.Epoch) {
	b.out.Lock()
	defer b.out.Unlock()
	if uint64(epoch) > b.epoch.Load() {
		b.epoch.Store(uint64(epoch))
		b.out.session.end()
	}
}

// Seal appends to dst a packet that carries payload to one node, or, when to is
// zero, to whichever member has the address it is sent to. It adds at most
// [MaxOverhead] bytes. The payload must not overlap the spare capacity of dst.
//
// Each call uses a new counter. The packet may be sent more than once, but its receiver opens it
// only once. Errors are [ErrTooLong] and, when a new session is due, those of the source of
// randomness; dst is then returned as it was. Seal allocates nothing if dst has room and no new
// session is due.
func (b *Box) Seal(dst []byte, now member.Time, to member.NodeID, payload []byte) ([]byte, error) {
	if len(payload) > MaxPayload {
		return dst, fmt.Errorf("%w: %d of %d bytes", ErrTooLong, len(payload), MaxPayload)
	}
	if b.insecure {
		return b.wrap(dst, to, payload), nil
	}
	b.out.Lock()
	defer b.out.Unlock()
	if err := b.refresh(now); err != nil {
		return dst, err
	}
	if most := MaxPacket - MaxOverhead - b.out.session.key.suite.extra(); len(payload) > most {
		return dst, fmt.Errorf("%w: %d of %d bytes", ErrTooLong, len(payload), most)
	}
	kind, pre := byte(kindPeer), prelude{}
	if to.IsZero() {
		kind, pre.claim = kindBare, b.out.session.claim
	} else {
		pre = b.preludeTo(to, now)
	}
	dst, at := b.begin(dst, kind, len(payload))
	dst = pre.append(dst, len(payload))
	dst = append(dst, payload...)
	return b.finish(dst, at, to), nil
}

// ClaimWanted appends to dst the answer to a packet that [Box.Open] refused
// with [SessionUnproven]: a request to its sender to claim its session again.
// It is for the address the packet came from, and never longer than the packet.
// It returns false, and dst as it was, when the budget for answers is spent or
// randomness fails.
func (b *Box) ClaimWanted(dst []byte, now member.Time, packet []byte) ([]byte, bool) {
	h, why := parseHeader(packet)
	if why != 0 || h.kind == kindWanted || b.insecure {
		return dst, false
	}
	b.out.Lock()
	defer b.out.Unlock()
	if !b.out.wanted.allow(now, wantedRate) || b.refresh(now) != nil {
		return dst, false
	}
	id := b.identity.ID()
	dst, at := b.begin(dst, kindWanted, wantedSize)
	dst = append(dst, id[:]...)
	return b.finish(dst, at, wantedReceiver(h.session)), true
}

// refresh begins a new session if the present one is too old or has sealed too many packets.
func (b *Box) refresh(now member.Time) error {
	ring, session := b.ring.Load(), &b.out.session
	if now >= session.until {
		session.until = session.born.Add(lifeAmong(b.peers.membersKnown()))
	}
	if !session.spent(now, ring.primary()) {
		return nil
	}
	if err := session.draw(now, b.out.random, b.anchor, b.identity, member.Epoch(b.epoch.Load()), ring); err != nil {
		return err
	}
	b.peers.renewed(session)
	return nil
}

func (b *Box) preludeTo(to member.NodeID, now member.Time) prelude {
	var pre prelude
	claims, acks := b.peers.greeting(to, secondOf(now), &b.out.ack)
	if claims {
		pre.claim = b.out.session.claim
	}
	if acks {
		pre.ack = b.out.ack[:]
	}
	return pre
}

// begin spends a counter, and appends the header of a packet that starts at
// the returned offset.
func (b *Box) begin(dst []byte, kind byte, payload int) ([]byte, int) {
	s := &b.out.session
	s.counter++
	at := len(dst)
	dst = slices.Grow(dst, payload+MaxOverhead)
	return header{kind: kind, key: s.key.id, session: s.id, counter: s.counter}.append(dst), at
}

// finish seals in place what follows the header that begins at the offset.
func (b *Box) finish(dst []byte, at int, receiver [member.NodeIDSize]byte) []byte {
	text := at + headerSize
	b.out.set(dst[at:], receiver)
	aead := b.out.session.aead
	return aead.Seal(dst[:text], b.out.nonceFor(aead), dst[text:], b.out.aad[:])
}

// Open checks and decrypts a packet that came from an address. It returns the payload,
// which lies in the spare capacity of dst, and the sender. dst must not overlap the packet.
// If dst has room and the session is known, nothing is allocated.
//
// The error is always a [Reason]. A refused packet changes nothing, except that it may use up part
// of the budget for new sessions. After [SessionUnproven] the caller should pass the packet to
// [Box.ClaimWanted] and send the result. With [Outdated] the peer is returned, so that it can be
// told of its later epoch. A nil error with a zero peer means that the packet was a request for
// this node's claim, and needs no more handling.
func (b *Box) Open(dst []byte, now member.Time, from netip.AddrPort, packet []byte) ([]byte, Peer, error) {
	var payload []byte
	var peer Peer
	var why Reason
	if b.insecure {
		payload, peer, why = b.unwrap(dst, packet)
	} else {
		payload, peer, why = b.open(dst, now, from.Addr(), packet)
	}
	switch {
	case why == Outdated:
		return nil, peer, why
	case why != 0:
		return nil, Peer{}, why
	}
	return payload, peer, nil
}
