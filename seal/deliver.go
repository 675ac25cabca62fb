package seal

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// alpnKeys is the protocol of a connection that delivers ring keys. It is not a stream of
// the gossip protocol, so that keys never pass where messages do.
//
//	client  1 count | count × 53 proofs, one for each of its keys | 2 size | the ring file of the new key | 2 size | note
//	server  1 taken (0 or 1) | 2 size | why not, as text
const alpnKeys = "hearsay-keys/2"

// refusalMax bounds the text of a refusal, in bytes.
const refusalMax = 1024

// Errors of deliveries.
var (
	// ErrDelivery is returned by [Streams.Server] for a connection on which another node has
	// delivered a key. It has been answered and closed.
	ErrDelivery = errors.New("connection delivered a ring key")
	// ErrNoKeys: the node takes no keys. Its program does not take part.
	ErrNoKeys = errors.New("node takes no ring keys")
	// ErrKeyRefused: the node does not take this key now.
	ErrKeyRefused = errors.New("ring key refused")
)

// RefusalError is [ErrKeyRefused] with the reason that the other node has given.
type RefusalError struct{ Why string }

// Error implements [error].
func (e *RefusalError) Error() string { return ErrKeyRefused.Error() + ": " + e.Why }

// Unwrap returns [ErrKeyRefused].
func (e *RefusalError) Unwrap() error { return ErrKeyRefused }

// KeyHandler handles a ring key that another node delivers, as a ring with that one key. proven is
// true if the sender has proven that it holds a key of this node's ring. The handler must not
// return nil before the key is safe on disk. The text of an error is sent back to the other node.
type KeyHandler func(from member.NodeID, proven bool, key *Ring) error

// HandleKeys makes this node take keys, or not if f is nil.
func (s *Streams) HandleKeys(f KeyHandler) {
	if f == nil {
		s.receive.Store(nil)
		return
	}
	s.receive.Store(&f)
}

// Deliver sends a key of the ring to a node over a connection that this node has opened, and closes
// the connection. It returns when the receiver has the key on disk. TLS proves the receiver's
// identity, whichever ring keys it has. Errors: [ErrRingKey], [ErrNoKeys], [ErrKeyRefused], and
// those of [Streams.Client].
func (s *Streams) Deliver(ctx context.Context, conn net.Conn, to member.NodeID, id KeyID) error {
	ring := s.ring.Load()
	k := ring.find(id)
	if k == nil || s.insecure {
		_ = conn.Close() // nothing was sent on it
		return fmt.Errorf("deliver key %s: %w", id, ErrRingKey)
	}
	defer conn.Close() // the answer has arrived by then, so an error does not matter
	var refusal error
	_, err := s.handshake(ctx, conn, func() (_ *Conn, err error) {
		refusal, err = s.deliver(conn, to, ring, k)
		return nil, err
	})
	if err == nil {
		err = refusal
	}
	if err != nil {
		return fmt.Errorf("deliver key %s: %w", id, err)
	}
	return nil
}

// deliver is the client's side. A refusal is the answer of the other node.
func (s *Streams) deliver(conn net.Conn, to member.NodeID, ring *Ring, k *ringKey) (refusal, err error) {
	cfg := s.client.Clone()
	cfg.NextProtos = []string{alpnKeys}
	secure := tls.Client(conn, cfg)
	channel, peer, err := establish(secure)
	switch {
	case err != nil:
		return nil, err
	case peer != to:
		return nil, fmt.Errorf("%w: called %s, reached %s", WrongReceiver, to, peer)
	}
	text := []byte{byte(len(ring.keys))}
	for _, own := range ring.keys {
		p := own.proof(ring.cluster, roleClient, channel)
		text = append(text, p[:]...)
	}
	text = appendSized(text, ring.only(k).encode())
	text = appendSized(text, s.noteFor(to, k.id))
	if _, err := secure.Write(text); err != nil {
		return nil, err
	}
	return readReceipt(secure)
}

// readReceipt returns why the other node has not taken the key; nil: it has.
func readReceipt(from io.Reader) (refusal, err error) {
	var taken [1]byte
	if _, err := io.ReadFull(from, taken[:]); err != nil {
		return nil, err
	}
	why, err := readSized(from, refusalMax)
	switch {
	case err != nil || taken[0] == 1:
		return nil, err
	case len(why) == 0:
		return ErrNoKeys, nil
	}
	return &RefusalError{Why: string(why)}, nil
}

// takeKeys is the server's side of a delivery. Its error is always ErrDelivery, unless the
// other side did not keep to the protocol.
func (s *Streams) takeKeys(secure *tls.Conn, channel []byte, from member.NodeID) error {
	ring := s.ring.Load()
	key, proven, err := readDelivery(secure, ring, channel)
	if err != nil {
		return err
	}
	note, err := readSized(secure, refusalMax)
	if err != nil {
		return err
	}
	s.hear(note)
	// A sender may wait between its proofs and its key, until the key of its proof is removed.
	if now := s.ring.Load(); slices.ContainsFunc(ring.keys, func(k *ringKey) bool { return now.find(k.id) == nil }) {
		proven = false
	}
	var why string
	taken := byte(0)
	if handle := s.receive.Load(); handle != nil {
		if err := (*handle)(from, proven, key); err != nil {
			why = err.Error()
		} else {
			taken = 1
		}
	}
	answer := appendSized([]byte{taken}, []byte(why[:min(len(why), refusalMax)]))
	if _, err := secure.Write(answer); err != nil {
		return err
	}
	return errors.Join(ErrDelivery, secure.Close())
}

// readDelivery returns the key that a client delivers, and whether the client has proven that it
// holds a key of the ring.
func readDelivery(from io.Reader, ring *Ring, channel []byte) (key *Ring, proven bool, err error) {
	if proven, err = readProofs(from, ring, channel); err != nil {
		return nil, false, err
	}
	text, err := readSized(from, keyFileMax)
	if err != nil {
		return nil, false, err
	}
	key, err = decodeKeyOf(ring.cluster, text)
	return key, proven, err
}

// only returns the ring with one of its keys.
func (r *Ring) only(k *ringKey) *Ring { return &Ring{cluster: r.cluster, keys: []*ringKey{k}} }

// decodeKeyOf reads a ring file that must be of a cluster.
func decodeKeyOf(cluster ClusterID, text []byte) (*Ring, error) {
	key, err := decodeRing(text)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", Malformed, err)
	case key.cluster != cluster:
		return nil, WrongCluster
	}
	return key, nil
}

// readProofs reads the proofs of a client, and reports whether one of them holds.
func readProofs(from io.Reader, ring *Ring, channel []byte) (proven bool, err error) {
	var count [1]byte
	if _, err := io.ReadFull(from, count[:]); err != nil {
		return false, err
	}
	if count[0] > ringKeysMax {
		return false, Malformed
	}
	for range count[0] {
		_, err := readProof(from, ring, roleClient, channel)
		if _, judged := ReasonOf(err); err != nil && !judged {
			return false, err
		}
		proven = proven || err == nil
	}
	return proven, nil
}

func appendSized(dst, text []byte) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(text))), text...) //nolint:gosec // one key or one refusal
}

// readSized reads text behind its size. It refuses a size above the limit.
func readSized(from io.Reader, limit int) ([]byte, error) {
	var size [2]byte
	if _, err := io.ReadFull(from, size[:]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint16(size[:]))
	if n > limit {
		return nil, Oversize
	}
	text := make([]byte, n)
	_, err := io.ReadFull(from, text)
	return text, err
}
