package census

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
	tries   int         // that are complete
	pinged  int         // of waiting, in the present try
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
	// callStream is the try that takes a stream, in case UDP is blocked, unless the node has lately been overloaded.
	callStream = 3
	// callKept is for how many periods a result counts. Failed probes renew it sooner.
	callKept = 30
)

// OnProbeFailed notes that neither this node nor its helpers have reached a member, and that this may be the
// fault of this node.
func (c *Census) OnProbeFailed(now member.Time) {
	if call := &c.call; call.next == member.Never {
		call.waiting = c.node.Sample(callMax)
		call.began, call.next, call.tries, call.asked, call.answers = now, now+1, 0, len(call.waiting), 0
		call.pinged = 0
	}
}

// OnPause notes that this node was not running, and could hear no answers.
func (c *Census) OnPause() { c.call.tries = 0 }

// OnAnswer notes that a member has answered a ping.
func (c *Census) OnAnswer(peer member.NodeID) (changed bool) {
	call, is := &c.call, func(id member.NodeID) bool { return id == peer }
	if slices.ContainsFunc(call.waiting, is) {
		call.waiting = slices.DeleteFunc(call.waiting, is)
		call.answers++
	}
	if !slices.ContainsFunc(call.silent, is) {
		return false
	}
	call.silent, call.most = slices.DeleteFunc(call.silent, is), false
	return true
}

// Deadline returns when Tick has something to do.
func (c *Census) Deadline() member.Time {
	if len(c.call.silent) > 0 {
		return min(c.call.next, c.call.until)
	}
	return c.call.next
}

// Tick pings the members that have not answered yet, or ends the call.
func (c *Census) Tick(now member.Time) (changed bool) {
	call := &c.call
	if len(call.silent) > 0 && now >= call.until {
		call.silent, call.most, changed = nil, false, true
	}
	if now < call.next {
		return changed
	}
	call.waiting = slices.DeleteFunc(call.waiting, c.isAbsent)
	if call.tries < callTries && len(call.waiting) > 0 {
		for call.pinged < len(call.waiting) && c.node.Ping(now, call.waiting[call.pinged], call.tries+1 == callStream) {
			call.pinged++
		}
		if call.pinged >= len(call.waiting) { // a member that was not asked is not silent
			call.tries, call.pinged = call.tries+1, 0
		}
		call.next = now.Add(c.period / 2)
		return changed
	}
	call.silent, call.since, call.until = call.waiting, call.began, now.Add(callKept*c.period)
	call.most = call.asked == callMax && call.answers <= callMax/4
	call.waiting, call.next = nil, member.Never
	return true
}
