package route

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// A path that loses large packets stalls TCP, and frames then take a tunnel. Without UDP there is none, and a stall would show only
// when the peer is nearly declared dead. So a connection that stands in for datagrams has packets of their size from its start.
//
// Other connections keep full segments, which are faster, and do not hide a fault that affects other programs too.
// One lost ping can open a connection with small segments on a healthy path. Until it closes, it needs a fifth more
// packets, or seven times as many where there are jumbo frames.

// timedOutFor outlasts the pause between two attempts to join.
const timedOutFor = 5 * time.Minute

// chooseSegments decides whether a frame asks for a connection with small segments. The failure detector has already asked for one if its
// datagram got no answer.
func (r *Router) chooseSegments(now member.Time, s *effect.Send) {
	p := r.byID[s.To]
	if p == nil {
		_, state, known := r.cfg.Members.Reach(s.To)
		untested := !known || state.Gone() // as the contact of a join is
		s.Small = s.Small || r.fallback.total || (untested && r.timedOut.Running(now))
		return
	}
	if p.tunnels() && now.Sub(p.datagram.answered) < r.cfg.Period { // an answer would end a tunnel that works
		s.Small = false
	}
	s.Small = s.Small || p.lacksUDP()
	if s.Small && s.Use == effect.Test && p.mayHang(now) {
		s.Fresh = true
		p.stream.fullSize = false
	}
}

// lacksUDP reports whether several datagrams in a row got no answer.
func (p *path) lacksUDP() bool {
	d := &p.datagram
	return p.r.fallback.total || d.health >= avoided || (d.health == doubted && d.tests >= askStream)
}

// mayHang reports whether a connection with full segments is in use, and has fallen silent.
func (p *path) mayHang(now member.Time) bool {
	s := &p.stream
	return s.fullSize && now.Sub(s.used) < useRun && now.Sub(s.heard) >= p.r.cfg.Period && !p.r.busy(now, p.peer)
}
