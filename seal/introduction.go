package seal

import (
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/hearsay-gossip/hearsay/member"
)

// AnchorSize is the length of an anchor in bytes: 128 random bits, so that no two epochs
// of any nodes share one.
const AnchorSize = 16

// Anchor returns the random value that identifies this box. The node publishes it in its signed
// record: see [Box.Introduce]. It never changes, and is zero for an insecure box.
func (b *Box) Anchor() [AnchorSize]byte { return b.anchor }

func newAnchor(random io.Reader) (a [AnchorSize]byte, err error) {
	if _, err := io.ReadFull(random, a[:]); err != nil {
		return a, fmt.Errorf("draw anchor: %w", err)
	}
	return a, nil
}

// Introduction is what a node has signed about itself, as far as its sessions are concerned.
type Introduction struct {
	PublicKey [ed25519.PublicKeySize]byte
	Epoch     member.Epoch
	Anchor    [AnchorSize]byte // of its box, zero if it has none
	// Mutual is set if the other node also calls [Box.Introduce] for this node.
	// It then needs no claim for the first session of this box.
	Mutual bool
	// ShortPlaintext is set if the other node reads the short form of insecure packets.
	// That saves 40 bytes, and leaves [Peer.Epoch] zero at the receiver.
	ShortPlaintext bool
}

// Introduce tells the box of another node, from a record that the node has signed. The box
// then recognises the first session that the node draws in that epoch, without a claim or a
// signature. An older epoch than the newest known changes nothing.
//
// Call it for each member, whenever its record has a new epoch.
func (b *Box) Introduce(now member.Time, i Introduction) {
	id := IDOf(i.PublicKey[:])
	if id == b.identity.ID() {
		return
	}
	b.in.Lock() // Open looks at sessions without the lock of the table
	defer b.in.Unlock()
	if b.insecure && !i.ShortPlaintext { // its table has just the members that get short packets
		b.peers.dismiss(id)
		return
	}
	b.peers.introduce(id, &i, secondOf(now))
}

// Expect is the earlier form of [Box.Introduce].
//
// Deprecated: it has no effect. Use [Box.Introduce].
func (b *Box) Expect(member.NodeID, member.Epoch, [AnchorSize]byte) {}

// Forget notes that a node is no longer a member. The box still refuses replays of its packets.
func (b *Box) Forget(id member.NodeID) {
	b.in.Lock()
	defer b.in.Unlock()
	b.peers.dismiss(id)
}

// firstSession returns the session of number 0, which follows from a node's record.
func firstSession(i *Introduction) sessionID {
	return sessionOf(appendFields(nil, i.PublicKey[:], claim{epoch: i.Epoch}, [saltSize]byte{}, i.Anchor))
}

// appendFields appends the part of a claim that says which session it is about.
func appendFields(dst []byte, key ed25519.PublicKey, c claim, salt [saltSize]byte, anchor [AnchorSize]byte) []byte {
	dst = append(dst, key...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(c.epoch))
	dst = binary.BigEndian.AppendUint32(dst, c.number)
	dst = append(dst, salt[:]...)
	return append(dst, anchor[:]...)
}
