package freshness

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// rollCall finds out quickly whether most members are out of reach. Suspicions take too long for that:
// on the smaller side of a partition few members are left to accuse, and their failed probes slow them down.
// It accuses nobody.
type rollCall struct {
	began   member.Time
	next    member.Time // of the next pings; member.Never unless a call is under way
	tries   int
	asked   int
	answers int
	waiting []member.NodeID

	// The result of the last call, which counts until a time.
	silent []member.NodeID
	since  member.Time
	until  member.Time
	most   bool // they were a sample, and so many that the others are likely to be silent, too
}

const (
	// callMax is how many members are pinged. A larger cluster is judged by a sample.
	callMax = 16
	// callTries is how often, twice a period. With 20 % loss, one in 500 live members stays silent.
	callTries = 6
	// callStream is the try that takes a stream, in case UDP is blocked.
	callStream = 3
	// callKept is for how many periods a result counts. Failed probes renew it sooner.
	callKept = 30
)

// OnProbeFailed notes that neither this node nor its helpers have reached a member, and that this may be the
// fault of this node.
func (l *Ledger) OnProbeFailed(now member.Time) {
	if c := &l.call; c.next == member.Never && !l.sluggish {
		c.waiting = l.cfg.Node.Sample(callMax)
		c.began, c.next, c.tries, c.asked, c.answers = now, now+1, 0, len(c.waiting), 0
	}
}

// answered notes the answer of a member, and reports whether the last call had found it silent.
func (c *rollCall) answered(peer member.NodeID) bool {
	is := func(id member.NodeID) bool { return id == peer }
	if slices.ContainsFunc(c.waiting, is) {
		c.waiting = slices.DeleteFunc(c.waiting, is)
		c.answers++
	}
	if !slices.ContainsFunc(c.silent, is) {
		return false
	}
	c.silent, c.most = slices.DeleteFunc(c.silent, is), false
	return true
}

func (c *rollCall) deadline() member.Time {
	if len(c.silent) > 0 {
		return min(c.next, c.until)
	}
	return c.next
}

// tickCall pings the members that have not answered yet, or ends the call.
func (l *Ledger) tickCall(now member.Time) {
	c := &l.call
	if len(c.silent) > 0 && now >= c.until {
		c.silent, c.most, l.changed = nil, false, true
	}
	if now < c.next {
		return
	}
	c.waiting = slices.DeleteFunc(c.waiting, func(id member.NodeID) bool { return !l.cfg.Node.IsAlive(id) })
	if c.tries++; c.tries <= callTries && len(c.waiting) > 0 {
		for _, id := range c.waiting {
			l.cfg.Node.Ping(now, id, c.tries == callStream)
		}
		c.next = now.Add(l.cfg.Period / 2)
		return
	}
	c.silent, c.since, c.until = c.waiting, c.began, now.Add(l.periods(callKept))
	c.most = c.asked == callMax && c.answers <= callMax/4
	c.waiting, c.next, l.changed = nil, member.Never, true
}

// side returns since when this node may be on the smaller side, as smallerSide does, and whom it misses.
// The members that were silent in the last call count only if they tip the balance.
func (l *Ledger) side(absent []Absence, alive int) (since member.Time, smaller bool, missing []member.NodeID) {
	for _, a := range absent {
		if !a.Explained {
			missing = append(missing, a.ID)
		}
	}
	c := &l.call
	c.silent = slices.DeleteFunc(c.silent, func(id member.NodeID) bool { return !l.cfg.Node.IsAlive(id) })
	if since, smaller = smallerSide(absent, alive, l.cfg.Window); smaller || len(c.silent) == 0 || alive == 1 {
		return since, smaller, missing
	}
	for _, id := range c.silent {
		absent = append(absent, Absence{ID: id, Since: c.since})
	}
	if since, smaller = smallerSide(absent, alive-len(c.silent), l.cfg.Window); !smaller && c.most {
		since, smaller = c.since, true
	}
	if smaller {
		missing = append(missing, c.silent...)
	}
	return since, smaller, missing
}
