package replication

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// advance applies the commit rule. It finds out how far the followers and the disks have come, and sends the responses that have waited
// for that. It runs after each event that may have moved one of them.
func (p *Primary) advance() {
	wasReplicated, wasCommitted, hadEnoughDisks := p.replicated, p.committed, !p.lacksDisks

	p.isAlone = !slices.ContainsFunc(p.followers, (*Progress).counts)
	p.replicated = max(p.replicated, p.replicatedIndex())
	p.save(p.replicated)

	disks := p.countDisks()
	quorum := p.quorum(disks)
	p.noteFailedDisks(disks, quorum)
	p.committed = max(p.committed, min(p.replicated, p.durableIndex(disks, quorum)))

	// While too few disks work, nothing is committed. Reads then go on with what two members have in memory, and writes fail.
	p.readable = max(p.readable, p.committed)
	if p.lacksDisks {
		p.readable = max(p.readable, p.replicated)
	}
	p.check()

	hasNewFailures := p.lacksDisks && (hadEnoughDisks || p.replicated > wasReplicated)
	if p.committed > wasCommitted || hasNewFailures {
		p.releaseWaiters()
	}
	p.notePlaced()
}

// releaseWaiters sends all responses whose wait is over, and forgets the removals for which no read has to wait any more.
func (p *Primary) releaseWaiters() {
	p.waiters = slices.DeleteFunc(p.waiters, p.release)
	for len(p.removals) > 0 && p.removals[0].at <= p.readable {
		p.removals = p.removals[1:]
	}
}

// notePlaced notices when the followers have caught up with the last reconfiguration.
func (p *Primary) notePlaced() {
	if p.isPlaced {
		return
	}
	hasCaughtUp := p.readable >= p.reconfigured && p.allMatch(p.reconfigured)
	if hasCaughtUp {
		p.isPlaced = true
		p.shard.forgetFormerHomes()
		p.shard.env.Changed()
	}
}

// replicatedIndex returns the last change that a second member has in memory. Without a follower that counts, that is the last change.
func (p *Primary) replicatedIndex() Index {
	if p.isAlone {
		return p.last()
	}
	at, needsOtherZone := none, p.needsOtherZone()
	for _, f := range p.followers {
		if f.replicates(needsOtherZone) {
			at = max(at, f.match)
		}
	}
	return at
}

// needsOtherZone reports whether the second member with a change must be in another zone, so that the loss of a zone loses no
// acknowledged write. That is so if such a follower exists and is not known to need a snapshot, which could take minutes.
func (p *Primary) needsOtherZone() bool {
	for _, f := range p.followers {
		hasCopy := f.state == probing || f.state == current
		if hasCopy && f.counts() && f.isInOtherZone() {
			return true
		}
	}
	return false
}

// disks describes the disks of the primary and of the followers that count.
type disks struct {
	all, slow, failed int
	// highest and second are the indexes of the two disks that have synced most.
	highest, second Index
}

// countDisks looks at the disks that can contribute to a commit.
func (p *Primary) countDisks() disks {
	d := disks{highest: none, second: none}
	d.add(&p.shard.view.Self, p.disk.synced)
	for _, f := range p.followers {
		if f.counts() {
			d.add(&f.status, f.disk.synced)
		}
	}
	return d
}

// add counts the disk of a member, if it has one.
func (d *disks) add(of *place.Status, synced Index) {
	if of.Disk == 0 {
		return
	}
	d.all++
	switch of.Health {
	case place.Slow:
		d.slow++
	case place.Failed:
		d.failed++
	case place.Working:
	}
	if synced > d.highest {
		d.highest, d.second = synced, d.highest
	} else {
		d.second = max(d.second, synced)
	}
}

// quorum returns how many disks must have a change before it is committed. The rule is two, or all if there are fewer.
func (p *Primary) quorum(d disks) int {
	v := p.shard.view

	// A member that stops beside a successor insists on two disks, even if its own is the only one left. It then commits nothing
	// more, which is intended: the successor may serve without it after a restart, and would lack such a write.
	isOwnDiskTheLast := v.Self.Disk != 0 && d.all == 1
	if v.hasSuccessor && isOwnDiskTheLast {
		return 2
	}

	// After a crash, each member of a pair waits for the other. So one disk is enough while the other is slow or has failed.
	isDegradedPair := v.isPair && d.slow+d.failed > 0
	if isDegradedPair {
		return 1
	}
	return min(d.all, 2)
}

// durableIndex returns the last change that a quorum of disks has synced.
//
// In two cases it returns none, so that nothing is committed. In both, some member's disk does not list the other holders yet. If that
// member crashed now, it would come back and serve its old copy without waiting for the disks that have the change.
func (p *Primary) durableIndex(d disks, quorum int) Index {
	switch {
	case p.shard.view.mayRestartAlone != nil: // the first case
		return none
	case quorum == 0: // the shard is in memory only
		return p.last()
	case p.isSavingFollowers(): // the second case
		return none
	case quorum == 1:
		return d.highest
	}
	return d.second
}

// isSavingFollowers reports whether this member's disk works, and has yet to sync the note that lists the followers. If it does not work,
// the followers list each other instead; see [Shard.noteFellowFollowers].
func (p *Primary) isSavingFollowers() bool {
	s := p.shard
	hasWorkingDisk := s.view.Self.Disk != 0 && s.view.Self.Health == place.Working
	return hasWorkingDisk && s.log.Synced() < p.followersTicket
}

// noteFailedDisks notes whether so many disks have failed that no commit is possible. Writes then fail, instead of waiting in vain.
func (p *Primary) noteFailedDisks(d disks, quorum int) {
	s, lackedDisks := p.shard, p.lacksDisks
	p.hasDisks = d.all > 0
	blocker := s.view.mayRestartAlone
	isBlockedForGood := blocker != nil && blocker.Health == place.Failed
	p.lacksDisks = isBlockedForGood || d.all-d.failed < quorum
	switch {
	case isBlockedForGood:
		p.failedDisks = strconv.Quote(s.env.NameOf(blocker.ID))
	case p.lacksDisks && !lackedDisks:
		p.failedDisks = p.nameFailedDisks()
	}
}

// nameFailedDisks returns the members whose disks are lacking for a commit, for the text of an error.
func (p *Primary) nameFailedDisks() string {
	s := p.shard
	var names []string
	for _, home := range s.view.Homes[s.id] {
		if status := s.view.Statuses[home.Run]; status.Health == place.Failed {
			names = append(names, strconv.Quote(s.env.NameOf(status.ID)))
		}
	}
	if len(names) == 0 {
		return "a member that is stopping"
	}
	return strings.Join(names, " and ")
}

// save gives this member's log the unsaved changes up to an index.
//
// The log gets a change only when a follower has it in memory, so a primary that returns from a crash has no change that its successor
// lacks. The wait costs little: the follower's disk has begun earlier, but its report still has to travel back.
func (p *Primary) save(upTo Index) {
	s := p.shard
	n, ticket := 0, uint64(0)
	for n < len(p.unsaved) && Index(p.unsaved[n].N) <= upTo {
		ticket = s.log.Change(s.id, p.unsaved[n])
		n++
	}
	if n > 0 {
		p.disk.expect(s.log, ticket, Index(p.unsaved[n-1].N))
		p.unsaved = slices.Delete(p.unsaved, 0, n)
	}
	if len(p.unsaved) == 0 && cap(p.unsaved) > unsavedKept {
		p.unsaved = nil
	}
}

// unsavedKept is the capacity up to which an empty slice of unsaved changes is used again. A larger one is left over from a burst.
const unsavedKept = 4

// awaitNote is called when the log has just been given the note that lists the followers. Once that is synced, the disk also has all
// that the log was given before, including the state with which the term began.
func (p *Primary) awaitNote() {
	log := p.shard.log
	if log == nil {
		return
	}
	p.followersTicket = log.Ticket()
	p.disk.expect(log, p.followersTicket, p.last()-Index(len(p.unsaved)))
}
