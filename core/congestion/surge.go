package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// surge is a delay that has grown by a whole probe period. Few routes differ by that much, so it has probably gone into a
// queue. It is all the evidence that a node has which only probes. It counts for a few round trips, and leaves no verdict.
//
// This is the one place where a delay counts without a deficit. Programs rely on it: behind such a delay Broadcast waits,
// and Stats reports an overload.
type surge struct {
	peak     time.Duration // the last delay that has counted; 0 after a prompt answer
	cautious effect.Timer  // a node that begins to send has the smallest window
	reported effect.Timer  // see Status
}

// surgeReport is for how long a surge is reported. An agent lists the problem after 20 s.
const surgeReport = 30 * time.Second

// cautiousTrips is how many round trips a node that begins to send may need for the samples of a delivery rate.
const cautiousTrips = samplesMin + 1

// noteSurge takes by how much an answer was later than usual, while all are late.
func (c *Control) noteSurge(now member.Time, delay time.Duration, exact bool) {
	if !exact { // it may include the waits for three resends
		delay /= 4
	}
	s := &c.surge
	if delay < s.peak+c.cfg.Period {
		return
	}
	s.peak = delay
	s.reported.Start(now, surgeReport)
	idle := now.Sub(c.deficit.lastSent) > c.periods(2)+delay
	if idle || delay >= c.periods(2) { // a sender goes by its delivery rate, unless the delay outlasts its timeouts
		c.deficit.fresh.Start(now, c.periods(freshPeriods)+delay)
		c.fallbacks++
	}
	if quiet := now.Sub(c.deficit.lastSent) > c.periods(2); s.cautious.Running(now) || (quiet && c.deficit.fresh.Running(now)) {
		s.cautious.Start(now, cautiousTrips*delay)
	}
}

// Cautious reports whether the window is small for a surge alone. No link is known to be full then, so nothing is gained by full datagrams.
func (c *Control) Cautious(now member.Time) bool {
	return c.surge.cautious.Running(now) && !c.deficit.verdict.Running(now)
}
