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
//	2 size | the ring file of the key, or nothing | 2 size | note
type Returns struct {
	// Offer reports whether a refused node gets the key, and returns a note for it of at most 1,024
	// bytes, which may also go without the key. Any stranger can cause a call, so it must not wait.
	Offer func(to member.NodeID) (note []byte, gives bool)
	// Take handles a key that came with a refusal, as a ring with that one key.
	Take func(from member.NodeID, key *Ring, note []byte)
	// Note returns the note that goes with a key in [Streams.Deliver]. Nil: there is none.
	Note func(to member.NodeID, key KeyID) []byte
	// Hear handles the note of a refusal without a key, and that of a delivery before the [KeyHandler] is
	// called. Anybody may have sent it. Nil: such notes are ignored.
	Hear func(note []byte)
	// Refused is called after Take or Hear for each refusal, with the key that the server has named. The
	// note may be empty. Nil: nothing is called.
	Refused func(by member.NodeID, key KeyID, note []byte)
}

// HandleReturns makes this node offer and take keys in refused handshakes, or not if r is nil.
// If a refusal has come before, it calls r.Refused with that of [Streams.Lacked].
func (s *Streams) HandleReturns(r *Returns) {
	s.returns.Store(r)
	r.onRefusal(s.lacked.Load())
}

// appendOffer appends to a refusal the note for a client, and the primary key of a ring if it is to get that.
func (s *Streams) appendOffer(refusal []byte, ring *Ring, to member.NodeID) []byte {
	r := s.returns.Load()
	if r == nil {
		return refusal
	}
	note, gives := r.Offer(to)
	var key []byte
	if gives {
		key = ring.only(ring.primary()).encode()
	}
	return appendSized(appendSized(refusal, key), note)
}

// readOffer reads what follows a refusal. Most often that is nothing, so errors are not reported.
func readOffer(conn io.Reader, cluster ClusterID) (key *Ring, note []byte) {
	text, err := readSized(conn, keyFileMax)
	if err != nil {
		return nil, nil
	}
	if note, err = readSized(conn, refusalMax); err != nil {
		return nil, nil
	}
	if len(text) == 0 {
		return nil, note
	}
	if key, err = decodeKeyOf(cluster, text); err != nil {
		return nil, nil
	}
	return key, note
}

// takeOffer hands a refusal to [Returns]. key is nil if none came with it.
func (s *Streams) takeOffer(from *denial, key *Ring) {
	r := s.returns.Load()
	switch {
	case r == nil:
		return
	case key == nil:
		s.hear(from.note)
	default:
		r.Take(from.by, key, from.note)
	}
	r.onRefusal(from)
}

func (r *Returns) onRefusal(from *denial) {
	if r != nil && r.Refused != nil && from != nil {
		r.Refused(from.by, from.key, from.note)
	}
}

func (s *Streams) noteFor(to member.NodeID, key KeyID) []byte {
	if r := s.returns.Load(); r != nil && r.Note != nil {
		return r.Note(to, key)
	}
	return nil
}

func (s *Streams) hear(note []byte) {
	if r := s.returns.Load(); r != nil && r.Hear != nil && len(note) > 0 {
		r.Hear(note)
	}
}
