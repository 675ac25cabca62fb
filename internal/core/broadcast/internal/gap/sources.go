package gap

import "slices"

// Offer says that a peer has broadcasts in (Floor, Top] that this node lacks. The first such broadcast that the peer has
// listed follows After. Earlier broadcasts may be lost for good, and would fill every pull.
type Offer[P comparable] struct {
	From              P
	Floor, After, Top uint64
}

// Sources chooses the peer for the next pull. Any peer may be unreachable or may have dropped the broadcasts, so the
// peers take turns. Sources keeps one offer for each of the last few peers. The zero value is empty.
type Sources[P comparable] struct {
	offers [4]Offer[P] // the first count are in use
	count  int
	turn   int
}

func (s *Sources[P]) index(peer P) int {
	return slices.IndexFunc(s.Offers(), func(o Offer[P]) bool { return o.From == peer })
}

// Offers returns the offers, the oldest first. The caller must not change them.
func (s *Sources[P]) Offers() []Offer[P] { return s.offers[:s.count] }

// Add records an offer. If there are too many peers, it forgets the oldest offer.
func (s *Sources[P]) Add(o Offer[P]) {
	if i := s.index(o.From); i >= 0 {
		o.Top = max(o.Top, s.offers[i].Top)
		s.offers[i] = o
		return
	}
	if s.count == len(s.offers) {
		copy(s.offers[:], s.offers[1:])
		s.count--
	}
	s.offers[s.count] = o
	s.count++
}

// Prefer gives the next turn to a peer whose offer was just added.
func (s *Sources[P]) Prefer(peer P) { s.turn = s.index(peer) }

// Next returns the offer whose turn it is. The fallbacks have their turns after the recorded offers. There must be
// at least one offer or fallback.
func (s *Sources[P]) Next(fallbacks []Offer[P]) Offer[P] {
	i := s.turn % (s.count + len(fallbacks))
	s.turn++
	if i < s.count {
		return s.offers[i]
	}
	return fallbacks[i-s.count]
}
