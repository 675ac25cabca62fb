package estimate

import (
	"math/bits"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Silence measures for how long responses have been missing, from one peer or from all. A peer that is silent alone
// is probably dead. If all fall silent together, either a queue has filled within one round trip, or UDP is blocked.
//
// Any response ends the common silence, but only a peer's own response ends its series of timeouts.
type Silence struct {
	period    time.Duration
	responses uint32 // from all peers so far; it may wrap around

	// These describe the time since the last response.
	began    member.Time // when the first datagram was sent that has timed out
	probes   int         // datagrams that were declared lost, to probe the paths
	peers    int         // that have fallen silent together
	datagram member.Time // when the last datagram came; 0 if none has
}

// timeouts counts the rounds of retransmissions since a peer last responded. A round lasts for a timeout.
type timeouts struct {
	rounds    int
	responses uint32      // from all peers, when this peer last responded
	until     member.Time // the end of the round
}

const (
	// FreeRounds is for how many rounds all that a silent peer lacks is sent again. With 20 % loss each way, a single
	// packet outlasts them in one case of 170. After that, one packet in a round probes the path, as in QUIC
	// (RFC 9002 section 6.2), and the rounds double in length up to a probe period.
	FreeRounds = 4
	// muteResponses is after how many responses from other peers a silent peer is more likely dead than unlucky.
	muteResponses = 16
)

// NewSilence returns an estimator that has seen no timeout.
func NewSilence(period time.Duration) Silence { return Silence{period: period} }

// OnResponse records a response on a path.
func (s *Silence) OnResponse(p *Path) {
	p.timeouts = timeouts{responses: s.responses}
	s.responses++
	s.probes = 0
	s.peers = 0
	s.datagram = 0
}

// OnPromptStream records a prompt response on a stream, which shows that no queue causes the silence.
func (s *Silence) OnPromptStream() {
	s.peers = 0
	s.datagram = 0
}

// OnDatagram records that a datagram has come by UDP.
func (s *Silence) OnDatagram(now member.Time) { s.datagram = now }

// OnOverdue records the timeout of a datagram after which no peer has responded, and reports whether it counts as
// lost. A queue is more likely than the loss of all datagrams. Until the responses would be late, only a few
// therefore count as lost, and their copies probe the paths as in QUIC (RFC 9002 section 6.2.4).
func (s *Silence) OnOverdue(now, sent member.Time, timeout time.Duration) (lost bool) {
	if s.probes == 0 {
		s.began = sent
	}
	lasted := now.Sub(s.began)
	if lasted < timeout+Slack && s.probes > bits.Len64(uint64(lasted/max(timeout, 1))) {
		return false
	}
	s.probes++
	return true
}

// OnLoss records a lost datagram on a path, and reports whether it opens a new round of retransmissions.
func (s *Silence) OnLoss(now member.Time, p *Path, timeout time.Duration) (opens bool) {
	t := &p.timeouts
	if now < t.until {
		return false
	}
	t.rounds++
	t.until = now.Add(Backoff{First: timeout, Max: s.period}.After(t.rounds - FreeRounds))
	if t.rounds == 1 && s.probes > 0 {
		s.peers++
	}
	return true
}

// Timeouts returns for how many rounds in a row the peer has not responded.
func (p *Path) Timeouts() int { return p.timeouts.rounds }

// IsMute reports whether a peer stays silent while the other peers respond.
func (s *Silence) IsMute(p *Path) bool {
	return p.timeouts.rounds > 0 && s.responses-p.timeouts.responses >= muteResponses
}

// SuggestsQueue reports whether several peers have just fallen silent, although datagrams still come and a loss
// would have been repaired by now.
func (s *Silence) SuggestsQueue(now member.Time) bool {
	return s.peers >= 2 && s.datagram.Sub(s.began) >= Slack/4 && now.Sub(s.began) < s.period
}

// LastDatagram returns when the last datagram came during this silence, or 0 if none has.
func (s *Silence) LastDatagram() member.Time { return s.datagram }
