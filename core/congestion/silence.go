package congestion

import "github.com/hearsay-gossip/hearsay/member"

// silence is a time without any answer. If datagrams still come, UDP is not blocked in both directions, and the answers
// probably wait in a queue that has filled within one round trip. That may take seconds to show, so connections
// wait: the first for a period if several peers have fallen silent together, and each further one for the one before it.
type silence struct {
	peers        int // that have fallen silent
	since, until member.Time
	heard        bool // a datagram has come, and so long after since that a loss would have been repaired
}

// dialPeriods is for how long a connection without an answer holds up the next.
const dialPeriods = 4

// noteSilent notes that a peer has not answered a datagram, and that nobody has answered since that was sent.
func (c *Control) noteSilent() {
	s := &c.silence
	s.peers++
	if s.peers == 2 && s.until == 0 {
		s.since, s.until = c.burst.silent, c.burst.silent.Add(c.cfg.Period)
	}
}

func (c *Control) noteDial(now member.Time) {
	c.silence = silence{since: now, until: now.Add(c.periods(dialPeriods))}
}

func (s *silence) onDatagram(now member.Time) { s.heard = s.until != 0 && now.Sub(s.since) >= slack/4 }

// holdsConnections reports whether new connections wait, since no answers come. That is not so if streams have lately been the way.
func (c *Control) holdsConnections(now member.Time) bool {
	return c.silence.heard && now < c.silence.until && now >= c.streamsUntil
}

// MayOverflow reports whether a queue may be full although no answer is late: it passes for the usual delay, or
// datagrams come and all answers have been lost for several periods.
func (c *Control) MayOverflow(now member.Time) bool {
	quiet := now.Sub(max(c.burst.answered, c.queue.prompt))
	return c.OnTrial(now) || (c.silence.heard && quiet >= c.periods(dialPeriods))
}
