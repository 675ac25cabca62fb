package policy

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Scouting spaces out scouts. A scout is a ping on a new connection, which tells blocked UDP from a queue. If there
// is a queue, its handshake makes that queue longer.
//
// At most one peer is a candidate at a time, and the pause doubles with each scout.
type Scouting struct {
	period time.Duration
	peer   member.NodeID // the candidate; zero if there is none
	sent   member.Time   // when the datagram was sent to which it has not responded
	count  int           // scouts so far
	last   member.Time   // when the last scout was sent
	pause  effect.Timer
}

// ScoutPeriods is the first pause between two scouts.
const ScoutPeriods = 4

// NewScouting returns a schedule that allows a scout at once.
func NewScouting(period time.Duration) Scouting { return Scouting{period: period} }

// Ready reports whether a peer may become the candidate. The pause is meant for a queue that loses most responses.
// Such a queue still delivers datagrams, so the pause ends once datagrams have stopped.
func (s *Scouting) Ready(now, lastDatagram member.Time) bool {
	end := s.pause.End()
	if lastDatagram > s.last {
		end = min(end, lastDatagram.Add(s.period))
	}
	return s.peer.IsZero() && now >= end
}

// Nominate makes a peer the candidate, because it has not responded to a datagram that was sent at the given time.
func (s *Scouting) Nominate(id member.NodeID, sent member.Time) { s.peer, s.sent = id, sent }

// SilentSince returns the time that Nominate was given, and whether there is a candidate.
func (s *Scouting) SilentSince() (sent member.Time, ok bool) { return s.sent, !s.peer.IsZero() }

// TakeCandidate removes the candidate, and returns it.
func (s *Scouting) TakeCandidate() member.NodeID {
	id := s.peer
	s.peer = member.NodeID{}
	return id
}

// OnResponse records that a peer has responded to a datagram, and so needs no scout.
func (s *Scouting) OnResponse(id member.NodeID) {
	if s.peer == id {
		s.peer = member.NodeID{}
	}
}

// OnSent records that a scout was sent, and starts the next pause.
func (s *Scouting) OnSent(now member.Time) {
	backoff := estimate.Backoff{First: ScoutPeriods * s.period, Max: estimate.RecoveryPeriods * s.period}
	s.pause.Start(now, backoff.After(s.count))
	s.count++
	s.last = now
	s.peer = member.NodeID{}
}

// OnScoutResponse halves the first pause. The full pause allows for a handshake that is still being retransmitted,
// and the response shows that the handshake has ended.
func (s *Scouting) OnScoutResponse() {
	if s.count == 1 {
		s.pause.Hasten(s.last.Add(s.pause.End().Sub(s.last) / 2))
	}
}
