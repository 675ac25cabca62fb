package replication

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Round is one attempt of a member to claim some shards from all reachable members. The driver plays one round at a time:
//
//  1. It calls [Shard.Campaign] for each shard.
//  2. It sends the [Round.Request] to all [Round.Peers], and passes their answers to [Round.HandleAnswers].
//  3. It calls [Claim.HandlePromises] for each claim, and then [Claim.TakeOver] if all peers have granted it.
//  4. If the verdict is MustCollect, it fetches each copy that the claim [Claim.Needs], passes the join to [Claim.HandleJoin], and
//     calls TakeOver again.
//  5. It calls [Claim.End] for each claim, whatever has become of it.
type Round struct {
	Claims []*Claim
	Peers  []Peer

	view    *View
	answers []message.Promises // of each peer

	// absent are the members with disks that have not answered, and of which this member or any peer knows.
	absent holders.List
	// isUnsure is set if the node of some member may lack a part of its cluster.
	isUnsure bool
	// mayHaveHadKeys is set if some member knows that the map is not new.
	mayHaveHadKeys bool
}

// Claim is the part of a round that concerns one shard.
type Claim struct {
	message.Claim // it never changes, so the driver may read it at any time

	shard *Shard
	round *Round
	// promises are the answers of the round's peers.
	promises []message.Promise
	// gap is what the live copies may lack, as of the last verdict.
	gap gap
}

// NewRound returns a round without claims among the members of a view.
func NewRound(v *View) *Round {
	r := &Round{view: v}
	for _, run := range v.peerRuns() {
		r.Peers = append(r.Peers, v.Peers[run])
	}
	return r
}

// Campaign adds a claim under a new term to a round, if this member should be the primary and is not. The time only saves a round for
// a member that does not know the last term, so clocks need not agree.
func (s *Shard) Campaign(r *Round, now uint64) {
	s.assert(s.claim == nil, "the claims of one member never overlap")
	isDue := s.primary == nil && s.IsOwn()
	if !isDue || s.view.Layout != r.view.Layout {
		return
	}
	s.Promise(message.Term{N: max(s.promised.N+1, now), Run: s.view.Self.Run})
	s.claim = &Claim{Claim: message.Claim{Shard: s.id, Term: s.promised}, shard: s, round: r}
	r.Claims = append(r.Claims, s.claim)
}

// Request returns what each peer is to be sent.
func (r *Round) Request() []message.Claim {
	claims := make([]message.Claim, len(r.Claims))
	for i, c := range r.Claims {
		claims[i] = c.Claim
	}
	return claims
}

// HandleClaim answers the claim of another member. If it grants the claim, this member steps down or stops following, and passes on its
// right to continue the shard's writer. mustSync is set if the note that lists the claimant should be synced before the answer leaves.
//
// A member grants only the claim of the member that its own layout makes the primary. Rivals with different layouts thus wait for the
// news that one of them lacks, and do not take a shard from each other in turns. A member that is still greeting has no say in that.
func (s *Shard) HandleClaim(from place.Status, t message.Term) (p message.Promise, mustSync bool) {
	if t.Before(s.promised) {
		return message.Promise{Term: s.promised}, false
	}
	expectsAnother := s.view.Self.Phase > place.Greeting && s.view.Owner(s.id) != from.Run
	if expectsAnother {
		return message.Promise{}, false
	}
	defer s.check()
	s.Promise(t)
	p = message.Promise{
		Granted: true, Seen: maps.Clone(s.copy.Seen), Complete: s.complete, Writer: s.writer, Saved: s.IsSaved(), Next: s.note.Next,
	}
	if s.complete {
		p.Recent, p.Doubt = s.recent, s.doubt
	}
	s.writer = replica.Dot{}
	if s.IsEmpty() {
		return p, false
	}
	return p, s.NoteHolders(from.Holder()) // the claimant may go on without this member
}

// HandleAnswers takes the answers of the peers, in their order. An answer without a promise for each claim refuses them all, so the
// zero value stands for a failure. own is what this member would itself answer about the map as a whole. isUnsure is set if the status
// of any reachable member says so.
func (r *Round) HandleAnswers(answers []message.Promises, own message.Promises, isUnsure bool) {
	r.answers, r.isUnsure, r.mayHaveHadKeys = answers, isUnsure, own.MayHaveHadKeys
	present, lists := []uint64{own.Disk}, []holders.List{own.Holders}
	for k := range answers {
		if len(answers[k].Shards) != len(r.Claims) {
			answers[k] = message.Promises{Shards: make([]message.Promise, len(r.Claims))}
		}
		answer := answers[k]
		present = append(present, answer.Disk)
		lists = append(lists, answer.Holders)
		r.mayHaveHadKeys = r.mayHaveHadKeys || answer.MayHaveHadKeys
		for i, c := range r.Claims {
			c.promises = append(c.promises, answer.Shards[i])
		}
	}
	r.absent = holders.Absent(present, lists...)
}

// Absent returns the members with disks that have not answered, and of which this member or any peer knows.
func (r *Round) Absent() holders.List { return r.absent }

// MayHaveHadKeys reports whether this member or any peer knows that the map is not new.
func (r *Round) MayHaveHadKeys() bool { return r.mayHaveHadKeys }

// HasPeerWithDisk reports whether any peer that has answered has a disk.
func (r *Round) HasPeerWithDisk() bool {
	return slices.ContainsFunc(r.answers, func(answer message.Promises) bool { return answer.Disk != 0 })
}

// HandlePromises learns the later terms and the writers in the peers' answers, and reports whether all peers have granted the claim.
func (c *Claim) HandlePromises() (isGranted bool) {
	s := c.shard
	s.assert(s.claim == c && s.primary == nil, "promises reach only the present claim")
	isGranted = true
	for _, p := range c.promises {
		isGranted = isGranted && p.Granted
		s.Promise(p.Term)
		if p.Writer.N > s.writer.N {
			s.writer = p.Writer
		}
	}
	return isGranted
}

// stands reports whether no later term has overtaken the claim.
func (c *Claim) stands() bool { return c.shard.promised == c.Term }

// Needs reports whether the claimant must fetch the copy of the round's peer at a position, because that has changes which it lacks.
func (c *Claim) Needs(peer int) bool {
	return c.stands() && !c.shard.copy.Seen.Includes(c.promises[peer].Seen)
}

// HandleJoin replaces the copy by its join with that of a peer. No change can reach the copy while the claim stands, so the driver may
// compute the join from a clone, while the shard takes other calls.
func (c *Claim) HandleJoin(joined *replica.Replica) {
	if !c.stands() {
		return
	}
	s := c.shard
	s.assert(joined.Seen.Includes(s.copy.Seen), "a join loses no change")
	salvage := s.salvage
	s.install(joined, s.note)
	s.salvage = salvage // the verdict decides whether it is needed
}

// TakeOver makes this member the primary, if the granted claim still stands and the copy includes those of all peers. isFull is set
// if this member has reached its limit of memory.
func (c *Claim) TakeOver(isFull bool) Verdict {
	s, r := c.shard, c.round
	s.assert(s.claim == c, "only the present claim takes a shard over")
	if !c.stands() || !s.IsOwn() {
		return Failed
	}
	verdict, awaits := c.judge(isFull)
	// If the claim misses anything, a member that was not asked may have it.
	haveMembersChanged := s.view.Layout != r.view.Layout
	missesNothing := verdict == Whole && c.hasLiveCopy() && c.gap.isEmpty()
	if verdict == Failed || (haveMembersChanged && !missesNothing) {
		return Failed
	}
	if verdict != Waiting {
		var doubt message.Recent
		if r.view.IsCache {
			doubt = c.dropIfStale()
		} else if verdict == Doubtful {
			doubt = c.gap.asDoubt()
		}
		for peer := range c.promises {
			if c.Needs(peer) {
				return MustCollect
			}
		}
		s.forgetFormerHomes()
		s.doubt = doubt
	}
	salvage := s.salvage
	s.becomePrimary(c, verdict, awaits)
	if verdict == Partial && salvage != nil {
		s.primary.rescue(salvage)
	}
	s.check()
	return verdict
}

// End ends the claim, so that the next round can begin.
func (c *Claim) End() { c.shard.claim = nil }

// rescue writes those values of a damaged copy again that no other member has seen. It is for a shard that has lost writes, where an
// outdated value is better than none. A present value that the damaged copy has not seen stays beside it, as a concurrent one.
func (p *Primary) rescue(salvage *replica.Replica) {
	known := maps.Clone(p.shard.copy.Seen)
	for item := range salvage.Items {
		key, record := item.Split()
		versions := record.Versions()
		newest := versions[len(versions)-1]
		if known.Has(newest.Dot) {
			continue
		}
		newest.Dot = p.nextDot()
		kept := slices.DeleteFunc(p.shard.copy.Get(key).Versions(), func(v replica.Version) bool { return salvage.Seen.Has(v.Dot) })
		kept = append(kept, newest)
		slices.SortFunc(kept, replica.Version.Compare)
		p.Propose(replica.ItemOf(key, replica.RecordOf(kept...)))
	}
}
