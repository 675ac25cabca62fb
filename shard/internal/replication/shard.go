package replication

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Shard is what a member knows of one shard. It is not safe for concurrent use, and neither are its [Primary], [Progress],
// [Durable] and [Claim], which are parts of it.
type Shard struct {
	id     int
	copies int // how many the map's options ask for
	env    Env
	log    Log   // nil for a member in memory
	view   *View // the one that brought the present layout

	// copy is this member's copy in memory.
	//
	// Invariant: the log has been given all of it, except for the primary's unsaved changes.
	copy *replica.Replica
	// complete is set if the copy is complete and live. A saved copy has only note.Complete.
	//
	// Invariant: complete implies note.Complete.
	complete bool
	// note is what the log has been given beside the copy.
	note holders.Note
	// salvage is what is left of a damaged copy, or nil. It is never joined with other copies; see [Primary.rescue].
	//
	// Invariant: note.Damaged implies salvage != nil.
	salvage *replica.Replica

	// promised is the latest term of which this member knows. It refuses earlier ones.
	//
	// Invariant: it never falls, since only [Shard.Promise] sets it.
	promised message.Term
	// writer is the last dot of a writer that only this member may continue, or zero. It is usable if the copy has that dot. It is never
	// saved, since a primary's disk may lack changes that the primary has sent.
	//
	// Invariant: at a primary, it is the copy's last dot of that writer.
	writer replica.Dot

	// claim is this member's attempt to become the primary, or nil.
	//
	// Invariant: one claim ends before the next begins. A late answer to the earlier one could otherwise replace the writer of a
	// primary, whose indexes would then refer to other changes.
	claim *Claim
	// primary is set while this member serves the shard.
	//
	// Invariant: the promised term is then this member's, and following is not set.
	primary *Primary
	// following is set if the copy is a state that the primary of the promised term has had.
	following bool
	// awaited are the responses that wait for changes to reach the copy; see [Shard.Await].
	//
	// Invariant: it is empty unless following is set.
	awaited []awaited

	// recent are the members that may have writes which the copy lacks; see vanish.go.
	recent message.Recent
	// doubt has the silent members without which the shard has been served, although they may have such writes.
	//
	// Invariant: the note lists its holders, so that a restart does not end the doubt.
	doubt message.Recent

	// advice is the primary's answer to this member's last report, or AskAgain if a report is due.
	advice message.Advice
	// edition counts the events that make the answer to an earlier report obsolete.
	edition uint64

	// isBroken is set once an invariant has not held; see [Shard.assert].
	isBroken bool
}

// New returns the shard with an ID, of which this member has nothing yet. [Shard.SetView] must be called before it gets any message.
func New(id, copies int, env Env) *Shard {
	return &Shard{id: id, copies: copies, env: env, copy: replica.New()}
}

// Load gives a new shard its disk, and the copy and the note from there. formerDisk is the number that the member's files had until they
// were found damaged or copied, or 0. Those files count as another holder, which may have had a later state.
func (s *Shard) Load(log Log, saved *replica.Replica, note holders.Note, formerDisk uint64) {
	s.log, s.copy, s.note = log, saved, note
	if note.Damaged {
		s.salvage, s.copy = saved, replica.New()
		s.note.Complete = false
	}
	if formerDisk != 0 {
		s.NoteHolders(formerDisk)
	}
	s.env.Resized()
}

// Free drops the copy from memory at the end of a run. It leaves the disk as it is, which must be closed.
func (s *Shard) Free() {
	s.StepDown()
	s.interruptAwaited()
	s.copy.Free()
	s.salvage.Free()
	s.salvage = nil
	s.complete, s.note.Damaged = false, false
	s.env.Resized()
}

// check asserts the invariants of the shard's fields.
func (s *Shard) check() {
	s.assert(!s.complete || s.note.Complete, "a complete copy is saved as complete")
	s.assert(!s.note.Damaged || s.salvage != nil, "a damaged copy has a salvage")
	s.assert(s.following || len(s.awaited) == 0, "only a follower waits for changes")
	for _, silent := range s.doubt.Holders {
		s.assert(slices.Contains(s.note.Next, silent), "the note lists the silent holders")
	}
	if s.primary != nil {
		s.assert(s.promised.Run == s.view.Self.Run, "a primary has promised its own term")
		s.assert(!s.following, "a primary follows nobody")
		s.assert(!s.primary.isWaiting || len(s.primary.followers) == 0, "a primary that waits has no followers")
		s.assert(s.copy.Seen[s.writer.Writer] == s.writer.N, "a primary's copy ends with the last change of its writer")
	}
}

// Copy returns this member's copy. The driver may drop old deduplication records and rank keys, and must change nothing else.
func (s *Shard) Copy() *replica.Replica { return s.copy }

// ToSave returns what the disk is to hold of the shard, for a compaction.
func (s *Shard) ToSave() (*replica.Replica, holders.Note) {
	if s.note.Damaged {
		return s.salvage, s.note
	}
	return s.copy, s.note
}

// Promised returns the latest term of which this member knows.
func (s *Shard) Promised() message.Term { return s.promised }

// Primary returns this member's state as the primary, or nil if it does not serve the shard.
func (s *Shard) Primary() *Primary { return s.primary }

// IsFollowing reports whether this member follows the primary of the promised term.
func (s *Shard) IsFollowing() bool { return s.following }

// IsComplete reports whether the copy is complete, and has been served in this run.
func (s *Shard) IsComplete() bool { return s.complete }

// IsSaved reports whether the copy was complete in an earlier run, and has not been served since. Others may have gone on without it.
func (s *Shard) IsSaved() bool { return s.note.Complete && !s.complete }

// IsEmpty reports whether this member has nothing of the shard.
func (s *Shard) IsEmpty() bool { return !s.note.Complete && len(s.copy.Seen) == 0 && s.salvage == nil }

// IsOwn reports whether the layout makes this member the primary.
func (s *Shard) IsOwn() bool { return s.view.Owner(s.id) == s.view.Self.Run }

// IsInUse reports whether this member is the primary or follows it.
func (s *Shard) IsInUse() bool { return s.primary != nil || s.following }

// IsPlaced reports whether the shard is known to have a primary, and all the copies that the reachable members can give it.
func (s *Shard) IsPlaced() bool {
	if s.primary != nil {
		return s.primary.isPlaced
	}
	return s.IsAdvised()
}

// IsUnavailable reports whether the shard's primary is known to lack a complete copy.
func (s *Shard) IsUnavailable() bool {
	if s.primary != nil {
		return s.primary.isWaiting
	}
	followsIncomplete := s.following && !s.complete // a primary of release 0.12 copies an incomplete shard, too
	return followsIncomplete || s.advice&message.Unavailable != 0
}

// IsSettled reports whether the shard is placed, and this member lacks nothing of it that it should have.
func (s *Shard) IsSettled() bool {
	lacksKeys := s.IsInUse() && s.IsUnavailable()
	return s.IsPlaced() && !lacksKeys
}

// Promise moves the shard to a term, unless it has promised that or a later one. The member thereby ceases to be the primary or a follower.
func (s *Shard) Promise(t message.Term) {
	if !s.promised.Before(t) {
		return
	}
	s.StepDown()
	s.promised = t
	s.following = false
	s.forgetAdvice()
}

// SetView adapts the shard to a new layout.
func (s *Shard) SetView(v *View) {
	defer s.check()
	isPrimaryLost := s.following && v.Peers[s.promised.Run] == nil
	if isPrimaryLost {
		s.losePrimary()
	}
	s.view = v
	s.forgetAdvice()
	s.noteFellowFollowers()
	s.noteHomes()
	switch {
	case s.primary == nil:
	case !s.IsOwn():
		s.StepDown()
	case s.primary.isWaiting, s.IsDoubted(): // a new claim may find what the copy lacks, or that nobody has it
		s.StepDown()
	default:
		s.primary.reconfigure()
	}
}

// apply makes a change in memory. The caller gives it to the log.
func (s *Shard) apply(c replica.Change) {
	s.copy.Apply(c)
	s.env.Resized()
}

// install replaces the copy and its note, and saves both. It frees the old copy, and drops any salvage.
func (s *Shard) install(next *replica.Replica, note holders.Note) {
	base := s.copy // of which the disk saves only the differences
	if s.log == nil || base.Len() == 0 || next.Len() == 0 {
		base.Free()
		base = nil
	}
	note.Damaged = false
	s.copy, s.note, s.salvage = next, note, nil
	s.env.Resized()
	if s.log != nil {
		s.log.Replace(s.id, base, next.Clone(), note)
	}
}

// dropSalvage gives up what is left of a damaged copy, so that the disk can take changes of the present one.
func (s *Shard) dropSalvage() {
	if s.note.Damaged {
		s.install(s.copy.Clone(), s.note)
	}
	s.salvage = nil
}

// discard forgets all of the shard but the promised term. The note then lists the primary, which has the shard now.
func (s *Shard) discard(primary place.Status) {
	s.assert(s.primary == nil, "a primary keeps its copy")
	if s.IsEmpty() {
		return
	}
	s.install(replica.New(), holders.Note{Next: []uint64{primary.Holder()}})
	s.complete, s.following = false, false
	s.writer, s.recent, s.doubt = replica.Dot{}, message.Recent{}, message.Recent{}
}

// setNote saves whether the copy is complete, and which holders may have a later state. It reports whether the note has changed.
func (s *Shard) setNote(complete bool, next []uint64) (hasChanged bool) {
	if complete == s.note.Complete && slices.Equal(next, s.note.Next) {
		return false
	}
	s.note.Complete, s.note.Next = complete, next
	if s.log != nil {
		s.log.Note(s.id, s.note)
	}
	return true
}

// NoteHolders saves that some further holders may have a later state than this member's copy. It reports whether the note has changed.
func (s *Shard) NoteHolders(others ...uint64) (hasChanged bool) {
	return s.setNote(s.note.Complete, with(s.note.Next, others...))
}
