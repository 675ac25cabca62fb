package replication

import (
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// After each change of the layout or the term, every member reports its copy to the primary. A primary that finds something new claims the
// shard again, which joins that copy. Otherwise it advises a member that is no follower to discard its copy, once the shard no longer needs it.

// Report is what a member tells the primary about its copy.
type Report struct {
	message.Holding
	edition uint64
}

// IsAdvised reports whether the primary has answered this member's report since the last change of the layout or the term.
func (s *Shard) IsAdvised() bool { return s.advice != message.AskAgain }

// IsReleased reports whether the primary and its followers have all that this member has of the shard.
func (s *Shard) IsReleased() bool { return s.IsEmpty() || isDiscard(s.advice) }

func isDiscard(advice message.Advice) bool { return advice&^message.Unavailable == message.Discard }

// forgetAdvice makes a new report due, and the answer to any earlier one obsolete. It is called when the term, the layout or the
// copy is replaced. The changes for which local callers wait may then never arrive, so it also has those callers ask again.
func (s *Shard) forgetAdvice() {
	s.advice = message.AskAgain
	s.edition++
	s.interruptAwaited()
}

// Report returns the report that is due unless [Shard.IsAdvised].
func (s *Shard) Report() Report { return Report{s.holding(), s.edition} }

// HandleAdvice takes the primary's answer to a report, and reports whether that was final. Otherwise the member must report again.
func (s *Shard) HandleAdvice(primary place.Status, r Report, advice message.Advice) (isFinal bool) {
	if r.edition != s.edition {
		return false
	}
	defer s.check()
	if isDiscard(advice) {
		hasGrown := !r.Seen.Includes(s.copy.Seen)
		if hasGrown { // the primary has judged less than the copy has now
			return false
		}
		s.following = false
		s.interruptAwaited()
		if !s.view.Self.Keeps {
			s.discard(primary)
		}
	}
	s.advice = advice
	if s.IsAdvised() && !s.IsUnavailable() {
		s.forgetFormerHomes()
	}
	return s.IsAdvised()
}

// HandleReport answers the report of a member whose layout has some sum; see [place.Layout].
func (s *Shard) HandleReport(from place.Status, layoutSum uint64, held message.Holding) message.Advice {
	p := s.primary
	agreesOnMembers := layoutSum == s.view.Sum && s.view.Peers[from.Run] != nil
	if p == nil || !agreesOnMembers {
		return message.AskAgain
	}
	if p.mustClaimAgain(held) {
		s.StepDown()
		return message.AskAgain
	}
	advice := p.advise(from, held)
	if advice != message.AskAgain && p.isWaiting {
		advice |= message.Unavailable
	}
	return advice
}

// mustClaimAgain reports whether another member knows a later term, or has a copy that this one must join.
func (p *Primary) mustClaimAgain(held message.Holding) bool {
	s := p.shard
	if s.promised.Before(held.Term) {
		return true
	}
	if p.isWaiting { // it has joined nothing, and claims the shard again with each new layout
		return false
	}
	return !s.copy.Seen.Includes(held.Seen)
}

// advise decides whether a member is to keep a copy that has nothing new.
func (p *Primary) advise(from place.Status, held message.Holding) message.Advice {
	at := Index(held.Seen[p.shard.writer.Writer])
	// Until the changes are on the disks of the present homes, the copy may be one of the two that they need. That they are committed is
	// not enough, since the commit may have counted that very copy.
	erasesDisk := from.Disk != 0 && !from.Keeps && len(held.Seen) > 0
	disks := p.countDisks()
	isNeededOnDisk := erasesDisk && min(p.committed, p.durableIndex(disks, p.quorum(disks))) < at
	switch {
	case !p.isPlaced:
		return message.AskAgain
	case p.isWaiting, p.followerOf(from.Run) != nil:
		return message.Keep
	case !p.allMatch(at):
		return message.AskAgain
	case !isNeededOnDisk:
		return message.Discard
	case p.lacksDisks: // no commit is in sight
		return message.Keep
	}
	return message.AskAgain
}
