package replication

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// In a cache, a missing key is never wrong, but a value that outlasts its deletion is. A claimant therefore waits for nobody, and empties
// a shard whose copies may have missed a deletion.

// dropIfStale empties a shard of a cache if its copies may have values that were deleted. The empty copy has seen all their changes and
// one more, so it replaces every other.
func (c *Claim) dropIfStale() {
	s, empty := c.shard, replica.New()
	empty.Seen.Add(s.copy.Seen)
	for _, p := range c.promises {
		empty.Seen.Add(p.Seen)
	}
	if !c.isForked(empty.Seen) && !c.mayLackDeletions() {
		return
	}
	s.writer = replica.Dot{Writer: s.env.NewWriter(), N: 1}
	empty.Seen[s.writer.Writer] = s.writer.N
	s.install(empty, holders.Note{Complete: true})
}

// isForked reports whether no copy has all the changes that the copies have together. Two primaries have then changed the shard, and
// either may have missed a deletion.
func (c *Claim) isForked(all replica.Vector) bool {
	includesAll := func(p message.Promise) bool { return p.Seen.Includes(all) }
	return !c.shard.copy.Seen.Includes(all) && !slices.ContainsFunc(c.promises, includesAll)
}

// mayLackDeletions reports whether a primary and a follower have vanished together, as far as each live copy knows. The two may have
// acknowledged a deletion among themselves, either just before they crashed, or before they noticed a partition.
//
// A claimant on the smaller side of a partition keeps its copies. When the sides meet, an empty copy would empty that of the larger side,
// too, so a member that was cut off for some seconds would flush the whole cache.
func (c *Claim) mayLackDeletions() bool {
	s, v := c.shard, c.round.view
	if !c.hasLiveCopy() || len(v.Absent) > len(v.Statuses) {
		return false
	}
	isCurrent := func(p message.Promise) bool { return p.Complete && !v.hasLostQuorum(p.Recent) }
	isOwnCurrent := s.complete && !v.hasLostQuorum(s.recent)
	return !isOwnCurrent && !slices.ContainsFunc(c.promises, isCurrent)
}

// hasLostQuorum reports whether a primary and another of some recent homes of a cache are gone. Without disks, a holder is a run.
func (v *View) hasLostQuorum(recent message.Recent) bool {
	gone := slices.DeleteFunc(slices.Clone(recent.Holders), v.isPresent)
	wasPrimary := func(run uint64) bool { return slices.Contains(recent.Primaries, run) }
	return len(gone) >= 2 && slices.ContainsFunc(gone, wasPrimary)
}
