package estimate

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/member"
)

// Paths knows the normal round trip to each peer, which separates late responses from prompt responses.
//
// A standing queue must not come to pass for a long route by accident. Late responses are therefore kept apart from
// the usual round trip, and prompt responses raise a path's shortest round trip only up to the probe timeout.
// A longer delay becomes normal only if the caller adopts it.
type Paths struct {
	period, timeout time.Duration // of probes

	table    index.Table[Path] // of the peers that were measured, or are silent
	initial  time.Duration     // the shortest round trip that is assumed for a new path
	former   time.Duration     // the shortest round trip before a delay was adopted; 0 if none was
	emptied  member.Time       // lags from before this time do not count
	measured bool              // some response has been prompt
}

// Path is what is known about one peer. To save memory, it also holds the per-peer records of two other estimators.
// These records begin anew when the path does.
type Path struct {
	shortest time.Duration // 0 before the first response
	recent   recent
	usual    RoundTrip   // of prompt responses
	lag      *lag        // nil unless the peer has recently been late
	detoured member.Time // when a datagram to or from the peer last took a stream

	stalls   *StallRecord // belongs to [Stalls]; nil unless the peer has recently stalled
	timeouts timeouts     // belongs to [Silence]
}

// recent is the shortest prompt round trip since some time. It regularly replaces the path's shortest round trip,
// since a route may have become longer by too little to make responses late.
type recent struct {
	shortest time.Duration
	since    member.Time
}

// recentPeriods is for how long all responses must have been slower than the shortest round trip before that rises.
const recentPeriods = 15

// lag is a peer's recent lateness. It is kept apart from the usual round trip, which one long pause would spoil
// for dozens of responses.
type lag struct {
	delay  time.Duration // the longest late round trip, halved with each prompt response
	last   member.Time   // when the last late response came
	newest member.Time   // when the newest datagram was sent that got a late response
	since  member.Time   // when the present run of late responses began; 0 after a prompt response
	least  time.Duration // the shortest round trip of that run
}

// NewPaths returns an empty table for a probe period and a probe timeout.
func NewPaths(period, timeout time.Duration) Paths {
	return Paths{period: period, timeout: timeout, initial: timeout}
}

// Find returns the path to a peer, or nil. The pointer is valid until a path is added or removed.
func (ps *Paths) Find(id member.NodeID) *Path { return ps.table.Find(id) }

// Add is like Find, but creates a missing path.
func (ps *Paths) Add(id member.NodeID) *Path { return ps.table.Add(id) }

// Remove forgets the path to a peer.
func (ps *Paths) Remove(id member.NodeID) { ps.table.Remove(id) }

// Guess gives a new path a shortest round trip, by which its first response is judged. If there is a queue, that
// response has passed it too, so the guess is no longer than the shortest round trip of a reference peer.
func (ps *Paths) Guess(p *Path, reference member.NodeID, queued bool) {
	p.shortest = ps.initial
	if other := ps.Find(reference); other != nil && queued {
		p.shortest = min(p.shortest, max(other.shortest, time.Microsecond))
	}
}

// OnLate records a late response.
func (ps *Paths) OnLate(now member.Time, p *Path, s Sample) {
	if ps.lagOf(now, p) == nil {
		p.lag = new(lag)
	}
	l := p.lag
	if l.since == 0 {
		l.since, l.least = now, s.Took
	}
	l.least = min(l.least, s.Took)
	if s.Exact {
		l.newest = max(l.newest, now.Add(-s.Took))
	}
	l.delay = max(l.delay-l.delay/8, s.Took)
	l.last = now
}

// OnPrompt records a prompt response. overall is the round trip of all peers.
func (ps *Paths) OnPrompt(now member.Time, p *Path, took time.Duration, overall RoundTrip) {
	ps.measured = true
	if took <= 2*ps.former { // the adopted delay has ended
		ps.former = 0
	}
	p.lowerShortest(now, max(took, time.Microsecond))
	first := !p.usual.Known()
	p.usual.Add(took)
	if first && overall.Known() { // the other paths say more about the jitter than one response does
		p.usual.Deviation = min(p.usual.Deviation, overall.Deviation)
	}
	if l := p.lag; l != nil {
		l.delay /= 2
		l.since = 0
		if l.delay <= p.usual.Mean {
			p.lag = nil
		}
	}
}

func (p *Path) lowerShortest(now member.Time, took time.Duration) {
	if p.recent.shortest == 0 {
		p.recent = recent{took, now}
	}
	p.recent.shortest = min(p.recent.shortest, took)
	p.shortest = min(p.shortest, took)
}

// Relearn raises the shortest round trip of a path if no recent response has been as quick. It follows OnPrompt.
func (ps *Paths) Relearn(now member.Time, p *Path) {
	if now.Sub(p.recent.since) >= recentPeriods*ps.period {
		p.shortest = max(p.shortest, min(p.recent.shortest, ps.timeout))
		p.recent = recent{}
	}
}

// PostponeRelearning restarts the time that [Paths.Relearn] waits for.
func (p *Path) PostponeRelearning(now member.Time) { p.recent.since = now }

// AdoptionTime returns how long a delay must last before it may be adopted. A queue of optional work empties in a
// few times its delay.
func (ps *Paths) AdoptionTime(delay time.Duration) time.Duration { return 10*ps.period + 30*delay }

// HasLastingLag reports whether all responses on a path have been late for the adoption time.
func (ps *Paths) HasLastingLag(now member.Time, p *Path) bool {
	l := ps.lagOf(now, p)
	return l != nil && l.since != 0 && now.Sub(l.since) >= ps.AdoptionTime(l.least)
}

// AdoptLag accepts a lasting lag as the normal round trip of this path.
func (p *Path) AdoptLag() { *p = Path{shortest: p.lag.least} }

// Adopt accepts a round trip that was measured on p as normal for all peers, and forgets all paths. Otherwise a node
// in a large cluster would see late responses until it had probed each member twice.
func (ps *Paths) Adopt(p *Path, roundTrip time.Duration) {
	ps.former = cmp.Or(ps.former, p.shortest)
	ps.initial = max(roundTrip, ps.timeout)
	ps.table = index.Table[Path]{}
}

// Disown takes back the adoption of a delay, if there was one.
func (ps *Paths) Disown() {
	if ps.former != 0 {
		ps.initial = ps.former
		ps.former = 0
		ps.table = index.Table[Path]{}
	}
}

// HasAdopted reports whether an adopted delay still lasts.
func (ps *Paths) HasAdopted() bool { return ps.former != 0 }

// HasBaseline reports whether any response has ever been prompt. Only then does a late response show a change.
func (ps *Paths) HasBaseline() bool { return ps.measured }

// Initial returns the shortest round trip that is assumed for a peer that was not measured.
func (ps *Paths) Initial() time.Duration { return ps.initial }

// ForgetLags discards all earlier late responses.
func (ps *Paths) ForgetLags(now member.Time) { ps.emptied = now }

// lagOf returns the lag of a path, or nil if it has none that still counts. p may be nil.
func (ps *Paths) lagOf(now member.Time, p *Path) *lag {
	if p == nil || p.lag == nil || p.lag.last < ps.emptied || now.Sub(p.lag.last) >= keptPeriods*ps.period {
		return nil
	}
	return p.lag
}

// Lag returns how long the recent late responses on a path took, or 0 if there were none. p may be nil.
func (ps *Paths) Lag(now member.Time, p *Path) time.Duration {
	if l := ps.lagOf(now, p); l != nil {
		return l.delay
	}
	return 0
}

// HasLost reports whether a queue has stood on a path since a datagram was sent, and a later datagram has come
// through. Prompt responses in between are a sign of jitter, which does not keep the order. p may be nil.
func (ps *Paths) HasLost(now member.Time, p *Path, sent member.Time) bool {
	l := ps.lagOf(now, p)
	return l != nil && l.since != 0 && l.since <= sent && l.newest > sent
}

// IsLate reports whether a round trip is late for this path. Otherwise it is prompt.
func (p *Path) IsLate(took time.Duration) bool { return took > 2*p.shortest+Slack }

// Shortest returns the shortest round trip, or 0 before the first response.
func (p *Path) Shortest() time.Duration { return p.shortest }

// Usual returns the smoothed round trip of prompt responses.
func (p *Path) Usual() RoundTrip { return p.usual }

// OnDetour records that a datagram to or from the peer takes a stream.
func (p *Path) OnDetour(now member.Time) { p.detoured = now }

// LastDetour returns when a datagram last took a stream, or 0 if none has.
func (p *Path) LastDetour() member.Time { return p.detoured }
