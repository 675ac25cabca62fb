package replication

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// HandleOffer answers a primary that wants this member as a follower. snapshot is the primary's copy with the offered vector, or nil.
// The member follows if its copy then equals the primary's. It refuses if it would lose anything, and the primary then claims the shard again.
func (s *Shard) HandleOffer(primary place.Status, o message.Offer, snapshot *replica.Replica) message.Verdict {
	hasMore := !o.Seen.Includes(s.copy.Seen) || (s.complete && !o.Complete)
	if o.Term.Before(s.promised) || hasMore {
		return message.Refused
	}
	defer s.check()
	s.Promise(o.Term)
	s.forgetAdvice()
	note := holders.Note{Complete: s.note.Complete || o.Complete, Next: with([]uint64{primary.Holder()}, o.Doubt.Holders...)}
	if snapshot != nil {
		s.install(snapshot, note)
	}
	s.following = s.copy.Seen.Includes(o.Seen)
	s.recent.NeedsSnapshot = !s.following
	if !s.following {
		return message.Differs
	}
	s.dropSalvage()
	s.setNote(note.Complete, note.Next)
	s.noteFellowFollowers()
	s.complete = o.Complete
	s.doubt = o.Doubt // the new primary has judged any earlier one
	s.forgetFormerHomes()
	return message.Accepted
}

// Export returns a snapshot of the copy for the primary or the claimant of a term, or nil if that is not the promised term.
func (s *Shard) Export(t message.Term) *replica.Replica {
	if t != s.promised {
		return nil
	}
	return s.copy.Clone()
}

// HandlePart applies the next changes of the primary, and gives them to the log.
func (s *Shard) HandlePart(part message.Part) message.Verdict {
	if part.Term.Before(s.promised) {
		return message.Refused
	}
	if part.Term != s.promised || !s.following {
		return message.Differs
	}
	defer s.releaseAwaited()
	for _, c := range part.Changes {
		last := s.copy.Seen[c.Writer]
		if c.N <= last { // a part that the primary had given up has arrived after all
			continue
		}
		if c.N != last+1 { // a part is missing
			return message.Differs
		}
		s.apply(c)
		if s.log != nil {
			s.log.Change(s.id, c)
		}
	}
	return message.Accepted
}

// losePrimary is called when a follower can no longer reach its primary, while the shard still has the view from before.
//
// Writes do not wait for a follower that is still joining, so such a follower may lack acknowledged ones, and must not go on with its copy.
func (s *Shard) losePrimary() {
	primary, wasReachable := s.view.Statuses[s.promised.Run]
	isJoining := s.view.Self.Phase == place.Copying
	mayLackWrites := isJoining || s.copies == 1
	mayReturnWithThem := wasReachable && primary.Disk != 0
	switch {
	case s.view.IsCache && mayLackWrites: // it may have missed an invalidation
		s.discard(primary)
	case isJoining && mayReturnWithThem: // the copy now counts only as a saved one, whose note lists the primary
		s.following, s.complete = false, false
	}
}

// noteFellowFollowers adds all other homes of the shard to a follower's note, if the primary's disk does not work.
//
// A follower's note usually lists only the primary, and the primary's note lists the followers. After a stop of all members, that chain
// leads a claimant to every disk that may have later writes. If the primary cannot save its note, the followers must complete the chain.
func (s *Shard) noteFellowFollowers() {
	primary, isReachable := s.view.Statuses[s.promised.Run]
	hasBadDisk := isReachable && primary.Health != place.Working
	if !s.following || !hasBadDisk {
		return
	}
	var others []uint64
	for _, home := range s.view.Homes[s.id] {
		if home.Run != s.view.Self.Run {
			others = append(others, s.view.Statuses[home.Run].Holder())
		}
	}
	s.NoteHolders(others...)
}

// awaited is a response that is valid once this member's copy has its change, since two members then have that.
type awaited struct {
	response message.Response
	reply    message.Reply
}

// Await takes a response that the primary of a term has sent before its change was replicated, to a caller at this member. It passes the
// response on once the copy has that change. If the change may no longer come, the caller is told that the outcome is unknown.
func (s *Shard) Await(t message.Term, r message.Response, reply message.Reply) {
	s.awaited = append(s.awaited, awaited{r, reply})
	followsTerm := s.following && s.promised == t
	if followsTerm && s.view.Peers[t.Run] != nil {
		s.releaseAwaited()
	} else {
		s.interruptAwaited()
	}
}

// releaseAwaited passes on the responses whose changes the copy has.
func (s *Shard) releaseAwaited() {
	s.awaited = slices.DeleteFunc(s.awaited, func(a awaited) bool {
		if !s.copy.Seen.Has(a.response.Dot) {
			return false
		}
		a.reply(a.response)
		return true
	})
}

// interruptAwaited has all callers that wait for changes ask again.
func (s *Shard) interruptAwaited() {
	for _, a := range s.awaited {
		a.reply(message.Response{Status: message.Interrupted})
	}
	s.awaited = nil
}
