package estimate

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Stalls finds the peers that keep this node waiting while the other peers do not, so that one slow member does not
// slow down the traffic to everybody.
//
// A distant peer does not stall, since it is compared with its own shortest round trip. A wait that other peers have
// shared is no stall either, and a single stall, however long, never counts as repeated.
// A member that is paused for over a quarter of the time counts as slow, because such pauses look like a CPU quota.
type Stalls struct {
	period    time.Duration
	typical   time.Duration // a third of all round trips stay below it
	reference response      // the last response from a peer that is not slow
}

// StallRecord sums up the recent stalls of one peer.
type StallRecord struct {
	total    time.Duration // less a share of the time since; at most stallsMax
	last     member.Time   // when the last stall ended
	began    member.Time   // when it began; 0 for the first stall
	prompt   int           // responses since then
	repeated bool

	least, most time.Duration // of the round trips since the first stall
	samples     int
}

const (
	// stallMin is the shortest stall. A CPU quota on Linux stops a process for up to 100 ms.
	stallMin = 30 * time.Millisecond
	// Stalls count as repeated once they add up to stallsMax, and until their total has fallen to half of that.
	// It falls by a stallsShare-th of the time that passes. Otherwise rare short stalls would keep a peer slow for ever.
	stallsMax   = 300 * time.Millisecond
	stallsShare = 40
	// A record ends after promptResponses without a stall, which must take promptPeriods at least. A member that runs
	// for a tenth of the time responds promptly in a fifth of the cases.
	promptResponses = 3
	promptPeriods   = 2
	// steadySamples is how many round trips it takes to show that a peer is only far away.
	steadySamples = 3
	// Stalls do not add up if the peer is prompt in between, and they take at most a pausesShare-th of the time.
	pausesShare = 4
)

// NewStalls returns an estimator that has seen no stall.
func NewStalls(period time.Duration) Stalls { return Stalls{period: period} }

// IsStall reports whether a round trip is a stall. It is not if another peer's response has just waited half as long,
// since the two were then in one queue, or if the queue of this node's link explains it.
func (st *Stalls) IsStall(now member.Time, p *Path, s Sample, linkQueue time.Duration) bool {
	others := 3 * st.typical
	if last := st.reference; last.peer != s.Peer && now.Sub(last.at) < s.Took {
		others = max(others, 2*last.took)
	}
	return p.Usual().Known() && s.Took > 2*p.Shortest()+others+linkQueue+stallMin
}

// OnReference records a response from a peer that is not slow. Later responses are compared with it.
func (st *Stalls) OnReference(now member.Time, s Sample) {
	st.reference = response{s.Peer, now, s.Took}
}

// Reference returns the peer that has responded last, among those that are not slow.
func (st *Stalls) Reference() member.NodeID { return st.reference.peer }

// Add records a round trip, and whether it was a stall.
func (st *Stalls) Add(now member.Time, p *Path, s Sample, stalled bool) {
	if s.Took > st.typical {
		st.typical += st.typical/8 + 100*time.Microsecond
	} else {
		st.typical -= st.typical / 4
	}
	r := st.Of(now, p)
	switch {
	case stalled && (r == nil || r.isUnrelated(now, s.Took)):
		r = &StallRecord{total: min(s.Took, stallsMax/2), last: now}
	case stalled:
		r.addStall(now, s.Took)
	case r != nil && now.Sub(r.last) >= st.period/4: // right after a stall, any member is prompt
		r.prompt++
	}
	if r != nil && s.Exact {
		r.least = min(cmp.Or(r.least, s.Took), s.Took)
		r.most = max(r.most, s.Took)
		r.samples++
	}
	p.stalls = r
}

// Of returns the record of a path, or nil if it has no stalls that still count. p may be nil.
func (st *Stalls) Of(now member.Time, p *Path) *StallRecord {
	if p == nil || p.stalls == nil {
		return nil
	}
	quiet := now.Sub(p.stalls.last)
	recovered := p.stalls.prompt >= promptResponses && quiet >= promptPeriods*st.period
	if recovered || quiet >= keptPeriods*st.period {
		return nil
	}
	return p.stalls
}

// JustStalled reports whether a stall of the peer has ended at this moment.
func (p *Path) JustStalled(now member.Time) bool { return p.stalls != nil && p.stalls.last == now }

// isUnrelated reports whether a new stall is too far from the recorded stalls to add up with them.
func (r *StallRecord) isUnrelated(now member.Time, took time.Duration) bool {
	wasPrompt := r.prompt >= promptResponses || (r.prompt > 0 && !r.repeated) // a slow peer is sometimes prompt by chance
	return wasPrompt && now.Sub(r.last) >= pausesShare*took
}

// addStall adds a further stall. Datagrams that have waited together count once, with the longest wait.
func (r *StallRecord) addStall(now member.Time, took time.Duration) {
	gap, sent := now.Sub(r.last), now.Add(-took)
	if took < gap {
		earlier := max(r.total-gap/stallsShare, 0)
		r.total = min(earlier+took, stallsMax)
		r.repeated = r.repeated && earlier >= stallsMax/2
		r.began = sent
	} else if sent < r.began {
		r.total = min(r.total+r.began.Sub(sent), stallsMax)
		r.began = sent
	}
	r.last = now
	r.prompt = 0
	r.repeated = r.repeated || r.total >= stallsMax
}

// Repeated reports whether the peer stalls again and again.
func (r *StallRecord) Repeated() bool { return r.repeated }

// Varies reports whether the round trips are those of a process that stops and resumes, and so responds to old and
// new datagrams together. The round trips of a longer route, or of a queue before the peer, are all long.
func (r *StallRecord) Varies() bool {
	spread := 2 * r.least
	if r.least < Slack { // the stalls of a CPU quota are that short, and a steady writer meets each at about the same point
		spread = r.least / 2
	}
	return r.samples < steadySamples || r.least < stallMin || r.most > r.least+spread
}
