package congestion

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// stalls is the time for which a peer has lately kept this node waiting while the other peers did not. A
// distant peer does not stall, since it is compared with its own shortest round trip, and a lost packet is no stall either.
type stalls struct {
	total  time.Duration // less a share of the time since; at most stallsMax
	last   member.Time   // when the last one ended
	began  member.Time   // when it began; 0 for the first one, which is never enough
	prompt int           // answers since
	slow   bool

	least, most time.Duration // of the round trips since the first stall; see varies
	samples     int
}

// varies reports whether the round trips are those of a process that stops and goes on, which answers old and new datagrams
// together. Those of a longer route, or of a queue before the peer, are all long.
func (s *stalls) varies() bool {
	spread := 2 * s.least
	if s.least < slack { // the stalls of a CPU quota are that short, and a steady writer meets each at about the same point
		spread = s.least / 2
	}
	return s.samples < steadySamples || s.least < stallMin || s.most > s.least+spread
}

const (
	// stallMin is the shortest stall. A CPU quota on Linux stops a process for up to 100 ms.
	stallMin = 30 * time.Millisecond
	// A peer is slow once several stalls add up to stallsMax. A stallsShare-th of the time is forgiven, and with half of
	// them the verdict. Otherwise a short stall now and then would renew that for ever.
	stallsMax   = 300 * time.Millisecond
	stallsShare = 40
	// It is no longer slow after promptAnswers without a stall, which take promptPeriods at least. A
	// member that runs for a tenth of the time answers promptly in a fifth of the cases.
	promptAnswers = 3
	promptPeriods = 2
	// steadySamples is how many round trips it takes to show that a peer is only far.
	steadySamples = 3
	// Stalls do not add up if the peer is prompt in between, and they take at most a pausesShare-th of the time.
	pausesShare = 4
)

// answer is a round trip to a peer.
type answer struct {
	of   member.NodeID
	at   member.Time
	took time.Duration
}

// noteStall notes whether the round trip of a peer was a stall. It is none if another peer's answer has just
// waited half as long, since the two were in one queue, or if the link's own queue is often as long.
func (c *Control) noteStall(now member.Time, id member.NodeID, p *path, took time.Duration, exact bool) {
	others := 3 * c.typical
	if last := c.beside; last.of != id && now.Sub(last.at) < took {
		others = max(others, 2*last.took)
	}
	judged := p.usual.Known() && c.cfg.Peers() > 1
	stalled := judged && took > 2*p.shortest+others+c.burst.longest()+stallMin
	if c.Pace(now, id) != Slow {
		c.beside = answer{id, now, took}
	}
	c.noteTypical(took)
	s := c.stallsOf(now, p)
	if stalled && s != nil && s.wasPrompt() && now.Sub(s.last) >= pausesShare*took {
		s = nil
	}
	switch {
	case s == nil && stalled:
		s = &stalls{total: min(took, stallsMax/2), last: now}
	case s == nil:
	case stalled: // datagrams that have waited together count once, with the longest wait
		gap, sent := now.Sub(s.last), now.Add(-took)
		if took < gap {
			earlier := max(s.total-gap/stallsShare, 0)
			s.total, s.slow = min(earlier+took, stallsMax), s.slow && earlier >= stallsMax/2
			s.began = sent
		} else if sent < s.began {
			s.total = min(s.total+s.began.Sub(sent), stallsMax)
			s.began = sent
		}
		s.last, s.prompt, s.slow = now, 0, s.slow || s.total >= stallsMax
	case now.Sub(s.last) >= c.cfg.Period/4: // right after a stall, any member is prompt
		s.prompt++
	}
	if s != nil && exact {
		s.least, s.most = min(cmp.Or(s.least, took), took), max(s.most, took)
		s.samples++
	}
	p.stalls = s
}

// wasPrompt reports whether the peer has been prompt since its last stall. A slow one is so by chance now and then.
func (s *stalls) wasPrompt() bool { return s.prompt >= promptAnswers || (s.prompt > 0 && !s.slow) }

// noteTypical moves towards the round trip that a third of all answers stay below.
func (c *Control) noteTypical(took time.Duration) {
	if took > c.typical {
		c.typical += c.typical/8 + 100*time.Microsecond
	} else {
		c.typical -= c.typical / 4
	}
}

// stallsOf returns the stalls of a path; nil if it has none that still count. p may be nil.
func (c *Control) stallsOf(now member.Time, p *path) *stalls {
	if p == nil || p.stalls == nil {
		return nil
	}
	quiet := now.Sub(p.stalls.last)
	recovered := p.stalls.prompt >= promptAnswers && quiet >= c.periods(promptPeriods)
	if recovered || quiet >= c.periods(keptPeriods) {
		return nil
	}
	return p.stalls
}

// Pace is the judgment of how a peer answers datagrams, compared with the other peers. Each value includes those before it.
type Pace uint8

// The paces.
const (
	// Prompt has lately not kept this node waiting.
	Prompt Pace = iota
	// Stalling has. A missing answer is more likely late than lost.
	Stalling
	// Lagging does so again and again. It may only be far, or last in a queue, so writes wait for it, but other peers do not.
	Lagging
	// Slow stops and goes on, as under a CPU quota. Nothing waits for it.
	Slow
)

// Pace judges a peer.
func (c *Control) Pace(now member.Time, id member.NodeID) Pace {
	switch s := c.stallsOf(now, c.paths.Find(id)); {
	case s == nil:
		return Prompt
	case !s.slow:
		return Stalling
	case !s.varies(), c.State(now) >= Delayed:
		return Lagging
	}
	return Slow
}
