package replication

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Index is the number of a change of the primary's writer. Indexes go on from one term to the next if the writer is passed on.
// The changes of all other writers count as index 0. A member that is at any index from 0 on has the state with which the term began.
type Index int64

// none is the index of a member that lacks even the state with which the term began.
const none Index = -1

// Primary is the state of the member that serves a shard, during one term. The driver must not use it after [Env.SteppedDown].
type Primary struct {
	shard *Shard
	// asked is the layout whose members have answered the claim.
	asked *place.Layout
	// isWaiting is set if the primary serves nothing and copies nothing until absent members return.
	//
	// Invariant: it then has no followers. Otherwise its copy is complete.
	isWaiting bool
	// silent are the members that may have writes which the copy lacks, if the verdict was Doubtful.
	silent holders.List
	// awaits names the silent members, or those for which the primary waits.
	awaits string

	followers []*Progress
	// fullStandIn is a member that should stand in for a follower, and is left out because it is full. It may be nil.
	fullStandIn Peer
	// isAlone is set if no follower counts; see [Progress.counts].
	isAlone bool
	// reconfigured is the last change before the followers were last chosen.
	reconfigured Index
	// isPlaced is set once all followers have that change, and it is readable.
	isPlaced bool

	// These indexes say how far the changes have come; see commit.go.
	//
	// Invariant: none <= committed <= readable <= replicated <= last(). None of them ever falls, since advance takes maxima.
	replicated Index // a second member has the change, or none needs to
	committed  Index // enough disks have it, too
	readable   Index // it is committed, or was replicated while too few disks worked

	// hasDisks is set if this member or a follower that counts has a disk.
	hasDisks bool
	// lacksDisks is set while too few disks work for a commit. failedDisks then names their members, for the text of an error.
	lacksDisks  bool
	failedDisks string

	// disk is how far this member's own disk has the shard.
	disk Durable
	// unsaved are the changes that the log has not been given yet.
	//
	// Invariant: they come after replicated, and run up to the last change without a gap.
	unsaved []replica.Change
	// followersTicket is the ticket of the note that lists the followers.
	followersTicket uint64

	// swept is the last change that [Primary.Sweep] has proposed.
	swept Index
	// removals are the changes after readable that have left no dot in the record of their key, in order.
	removals []removal
	// waiters are the responses that are held back until their changes are committed.
	waiters []waiter
}

// becomePrimary begins to serve the shard, whose copy includes all that a claim has found.
func (s *Shard) becomePrimary(c *Claim, v Verdict, awaits string) {
	s.assert(s.primary == nil, "a member becomes the primary once in a term")
	canContinue := s.writer.N > 0 && s.copy.Seen.Has(s.writer)
	if !canContinue {
		s.writer = replica.Dot{Writer: s.env.NewWriter()}
	}
	p := &Primary{shard: s, asked: c.round.view.Layout, awaits: awaits, replicated: none, committed: none, readable: none, disk: newDurable(s)}
	s.primary = p
	if v == Waiting {
		p.isWaiting, p.isPlaced = true, true
		return
	}
	if v == Doubtful {
		p.silent = c.gap.vanished
	}
	s.complete = true
	s.dropSalvage()
	s.env.Resized()
	p.reconfigure()
}

// StepDown stops serving the shard, if this member is its primary. The callers that wait are told that their outcome is unknown. If the
// layout still makes this member the primary, it then claims the shard again.
func (s *Shard) StepDown() {
	p := s.primary
	if p == nil {
		return
	}
	// The copy keeps the changes that were never replicated, and a later primary may build on them. The disk must not miss them.
	p.save(p.last())
	s.assert(len(p.unsaved) == 0, "a former primary has given its disk all that it holds")
	s.primary = nil
	s.env.Resized()
	p.interrupt(func(waiter) bool { return true })
	s.env.SteppedDown()
	for _, f := range p.followers {
		f.dismiss()
	}
	s.env.Changed()
}

// check asserts the invariants of the primary's fields.
func (p *Primary) check() {
	s := p.shard
	s.assert(s.primary == p, "a primary does nothing after it has stepped down")
	s.assert(s.complete && !p.isWaiting, "only a complete copy is served")
	s.assert(p.committed >= none, "an index is never below none")
	s.assert(p.committed <= p.readable, "a committed change is readable")
	s.assert(p.readable <= p.replicated, "a readable change is replicated")
	s.assert(p.replicated <= p.last(), "a replicated change has been proposed")
	if n := len(p.unsaved); n > 0 {
		first := Index(p.unsaved[0].N)
		s.assert(first > p.replicated, "the log has each replicated change")
		s.assert(first+Index(n-1) == p.last(), "the unsaved changes run up to the last one without a gap")
	}
	for _, f := range p.followers {
		s.assert(f.state != current || f.match <= f.sent, "a follower acknowledges no more than it has been sent")
	}
}

// IsWaiting reports whether the primary serves nothing until absent members return.
func (p *Primary) IsWaiting() bool { return p.isWaiting }

// Awaits names the members for which the primary waits. If it serves, they are silent members that may have writes which it lacks.
func (p *Primary) Awaits() string { return p.awaits }

// Copies returns how many members get each change, including this one.
func (p *Primary) Copies() int {
	copies := 1
	for _, f := range p.followers {
		if f.state == current {
			copies++
		}
	}
	return copies
}

// FullFollower returns a follower that has reached its limit of memory, or nil. The driver then refuses writes that add data.
func (p *Primary) FullFollower() Peer {
	for _, f := range p.followers {
		if f.peer.Status().Full {
			return f.peer
		}
	}
	return nil
}

// WhoLacksSpace returns a member whose disk is short of space, if too few of the shard's disks have room for more data. Otherwise it
// returns nil. Two disks are enough, or one if at most two members have any. isShort is set if this member's own disk is short.
// The followers count as the layout has them, since only that has added the stand-ins.
func (p *Primary) WhoLacksSpace(isShort bool) (short *place.Status) {
	v := p.shard.view
	all, withRoom := 0, 0
	count := func(of *place.Status, isShort bool) {
		switch {
		case of.Disk == 0:
			return
		case isShort:
			short = of
		case of.Health != place.Failed:
			withRoom++
		}
		all++
	}
	count(&v.Self, isShort)
	for _, f := range p.followers {
		if f.counts() {
			count(&f.status, f.status.Short)
		}
	}
	needed := min(all, 2)
	if v.isPair {
		needed = 1
	}
	if withRoom >= needed {
		return nil
	}
	return short
}

// last returns the index of the last change.
func (p *Primary) last() Index { return Index(p.shard.writer.N) }

// indexOf returns the index of a dot that the copy has.
func (p *Primary) indexOf(d replica.Dot) Index {
	if d.Writer != p.shard.writer.Writer {
		return 0
	}
	return Index(d.N)
}

// propose gives a change the next index, applies it to the copy, and queues it for the followers.
func (p *Primary) propose(c replica.Change) {
	s := p.shard
	s.assert(s.primary == p, "only the primary proposes changes")
	s.writer.N++
	c.Dot = s.writer
	s.apply(c)
	if s.log != nil {
		p.unsaved = append(p.unsaved, c)
	}
	p.noteRemoval(c)

	isAnyDismissed := false
	for _, f := range p.followers {
		f.enqueue(c)
		if f.isOverrun() {
			f.dismiss()
			isAnyDismissed = true
		}
	}
	switch {
	case isAnyDismissed: // it starts again with a snapshot
		p.reconfigure()
	case p.isAlone: // no answer of a follower will advance the commit
		p.advance()
	}
	s.env.Proposed(c.Item)
}

// Tick looks for the changes that come without a new layout. The driver calls it every second or so. The primary may step down.
func (p *Primary) Tick() {
	if len(p.silent) > 0 {
		if verdict, _ := p.shard.judgeGap(p.silent); verdict == Waiting { // they have turned out to have crashed
			p.shard.StepDown()
			return
		}
	}
	if p.fullStandIn != nil && !p.fullStandIn.Status().Full {
		p.reconfigure()
	}
}

// reconfigure gives the shard the followers of the layout. A member that is a follower already keeps its progress.
func (p *Primary) reconfigure() {
	s, before := p.shard, p.followers
	p.followers, p.fullStandIn = nil, nil
	p.reconfigured, p.isPlaced = p.last(), false
	var listed []uint64 // for the note
	for _, home := range s.view.Homes[s.id][1:] {
		peer := s.view.Peers[home.Run]
		f := followerAt(before, peer)
		if f == nil {
			if home.StandsIn && peer.Status().Full {
				p.fullStandIn = peer
				continue
			}
			if home.StandsIn && s.view.Statuses[home.Run].Short && !p.needs(peer.Status()) { // it would add no disk with room
				continue
			}
			f = newProgress(p, peer)
		}
		f.status, f.standsIn = s.view.Statuses[home.Run], home.StandsIn
		p.followers = append(p.followers, f)
		listed = append(listed, f.status.Holder())
	}
	for _, f := range before {
		if !slices.Contains(p.followers, f) {
			f.dismiss()
		}
	}
	if s.view.hasSuccessor { // former followers may go on after a restart, without waiting for this member
		listed = with(s.note.Next, listed...)
	}
	hasNewNote := s.setNote(true, with(listed, s.doubt.Holders...))
	isDiskUntracked := p.disk.synced == none // as at the beginning of a term
	if hasNewNote || isDiskUntracked {
		p.awaitNote()
	}
	p.advance()
	s.env.Changed()
}

// needs reports whether the followers that have been chosen so far lack a second disk that works, or a second zone that a member would add.
func (p *Primary) needs(member *place.Status) bool {
	self, d := &p.shard.view.Self, p.countDisks()
	addsZone := member.Zone != self.Zone && !slices.ContainsFunc(p.followers, (*Progress).isInOtherZone)
	return addsZone || d.all-d.failed < 2
}

// followerAt returns the progress of a peer, or nil if it is not among some followers or has been dismissed.
func followerAt(followers []*Progress, peer Peer) *Progress {
	for _, f := range followers {
		if f.peer == peer && f.state != dismissed {
			return f
		}
	}
	return nil
}

// followerOf returns the progress of a run, or nil if that is no follower.
func (p *Primary) followerOf(run uint64) *Progress {
	for _, f := range p.followers {
		if f.status.Run == run {
			return f
		}
	}
	return nil
}

// allMatch reports whether all followers have the changes up to an index.
func (p *Primary) allMatch(at Index) bool {
	for _, f := range p.followers {
		if f.state != current || f.match < at {
			return false
		}
	}
	return true
}
