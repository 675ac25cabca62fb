package swim

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// If a host refuses streams to the port of a member, the host is up and the process has ended,
// so that no suspicion of seconds is needed. But a firewall may refuse streams to a process
// that is alive, and a process may be back in a moment. So a member is declared dead for it
// only if three things come together:
//
//   - two members are refused, and none of those that were asked reaches it;
//   - it is silent: each member probes another one in the first part of each period, the
//     beat, and the one that this member should have probed has not heard from it;
//   - it has been a suspect for a quarter of a period, and has not refuted that.
//
// A host refuses at once, however busy its processes are. So each of these waits is longer while a queue stands.
const (
	// refusersNeeded is how many members must have been refused.
	refusersNeeded = 2
	// refusersMax is how many of them are remembered. It is more than refusersNeeded, since
	// those that become suspects themselves do not count.
	refusersMax = 4
)

// refused handles a stream from this node that the host of a member has refused.
func (j *judge) refused(now member.Time, e *entry) {
	if j.impaired() || j.forming.underway(now) && !j.forming.calm || j.schedule.heardInBeat(now, e) {
		return
	}
	news := j.addAccuser(now, e, j.table.self.ID())
	s := &e.suspicion
	if !s.open() {
		return
	}
	s.heardBy = j.schedule.beatOf(now).Add(j.schedule.beatEnd())
	j.addRefuser(e, j.table.self.ID())
	if news {
		j.reportAccuser(e, effect.PathRefused)
	}
	if s.public == 0 {
		j.askWitnesses(now, e)
	}
	j.consider(now, e)
}

// addRefuser records a member that was refused, and reports whether that is new.
func (j *judge) addRefuser(e *entry, by member.NodeID) bool {
	s := &e.suspicion
	if !s.open() || len(s.refusers) >= refusersMax || slices.Contains(s.refusers, by) {
		return false
	}
	s.refusers = append(s.refusers, by)
	if s.public != 0 {
		j.publishRefusal(e, by)
	}
	return true
}

// firstRefuser returns a member that was refused; zero if none was.
func (s *suspicion) firstRefuser() member.NodeID {
	if len(s.refusers) == 0 {
		return member.NodeID{}
	}
	return s.refusers[0]
}

// publishRefusal tells all members that the host of a suspect refuses one of them.
func (j *judge) publishRefusal(e *entry, by member.NodeID) {
	e.refused = true
	j.send.spreadRefusal(e, by)
}

// onRefusal handles the report of a member that the host of another one refuses its streams.
func (j *judge) onRefusal(now member.Time, via effect.Peer, e *entry, r *wire.Refusal) {
	s := &e.suspicion
	switch {
	case r.Claim.State == member.Suspect:
		j.accept(now, e, r.Accuser)
	case r.Accuser != via.ID || s.public != 0 || s.asked == 0:
		return
	default:
		j.corroborate(now, e, r.Accuser)
	}
	if j.addRefuser(e, r.Accuser) {
		j.consider(now, e)
	}
}

// isRefused reports whether enough members were refused, without those that are suspects
// themselves, and the host is not known to refuse streams while the member is alive.
func (j *judge) isRefused(e *entry) bool {
	count := 0
	for _, by := range e.suspicion.refusers {
		if !j.table.discredited(by) {
			count++
		}
	}
	return count >= refusersNeeded && !e.shielded
}

// considerRefused considers the suspicion of a member whose host refuses streams, and reports
// whether nothing else is to be done now.
func (j *judge) considerRefused(now member.Time, e *entry) bool {
	s, grace := &e.suspicion, j.cfg.Timing.ProbePeriod/4+2*j.cfg.Congestion.Standing(now)
	if len(s.refusers) == 0 || e.shielded {
		return false
	}
	alone := j.table.Live() <= 2
	switch {
	case s.public == 0 && now < s.heardBy:
		s.next = s.heardBy
		return true
	case s.public == 0 && now < s.heardBy.Add(j.cfg.Congestion.Standing(now)): // only a queue that still stands can hold its ping
		s.next = s.heardBy.Add(j.cfg.Congestion.Standing(now))
		return true
	case !alone && !j.isRefused(e):
		return false
	case s.public == 0:
		j.publish(now, e)
	}
	if alone { // no other member can confirm it
		j.becomeUnreachable(e)
		return false
	}
	if known := elapsed(now, e.since); known < grace {
		s.next = now.Add(grace - known)
		return true
	}
	j.becomeGone(now, e, deadIn(e.claim()), e.accuser(), 0)
	return true
}
