package seal

import (
	"io"

	"github.com/hearsay-gossip/hearsay/member"
)

// Returns gives the primary key to nodes that have missed it, in the handshake that refuses them.
// TLS has proven both node keys by then, and the connection carries nothing else. It is for package
// rotation; applications do not need it.
//
// The server appends to its refusal:
//
//	2 size | the ring file of the key | 2 size | note
type Returns struct {
	// Offer reports whether a refused node gets the key, and returns a note for it of at most 1,024
	// bytes. Any stranger can cause a call, so it must not wait.
	Offer func(to member.NodeID) (note []byte, gives bool)
	// Take handles a key that came with a refusal, as a ring with that one key.
	Take func(from member.NodeID, key *Ring, note []byte)
}

// HandleReturns makes this node offer and take keys in refused handshakes, or not if r is nil.
func (s *Streams) HandleReturns(r *Returns) { s.returns.Store(r) }

// appendOffer appends the primary key of a ring to a refusal, if the client is to get it.
func (s *Streams) appendOffer(refusal []byte, ring *Ring, to member.NodeID) []byte {
	r := s.returns.Load()
	if r == nil {
		return refusal
	}
	note, gives := r.Offer(to)
	if !gives {
		return refusal
	}
	return appendSized(appendSized(refusal, ring.only(ring.primary()).encode()), note)
}

// takeOffer reads what follows a refusal. Most often that is nothing, so errors are not reported.
func (s *Streams) takeOffer(conn io.Reader, cluster ClusterID, from member.NodeID) {
	r := s.returns.Load()
	if r == nil {
		return
	}
	key, err := readKey(conn, cluster)
	if err != nil {
		return
	}
	if note, err := readSized(conn, refusalMax); err == nil {
		r.Take(from, key, note)
	}
}
