package replication

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// In a cache, a missing key is never wrong, but a value that outlasts its deletion is. A claimant therefore waits for nobody, and empties
// a shard whose copies may have missed a deletion for good. That happens in two ways:
//
//   - Two primaries have changed the shard, on the two sides of a partition.
//   - A primary and a follower have vanished together. They may have acknowledged a deletion among themselves, either just before they
//     crashed, or before they noticed a partition. While they may still return with it, the shard is served in doubt; see vanish.go.
//
// A cache has no disks, so its holders are runs.

// dropIfStale empties a shard of a cache if its copies may have missed a deletion for good. Otherwise it returns their doubt, if any.
func (c *Claim) dropIfStale() (doubt message.Recent) {
	s, empty := c.shard, replica.New()
	empty.Seen.Add(s.copy.Seen)
	for _, p := range c.promises {
		empty.Seen.Add(p.Seen)
	}
	doubt = c.gap.asDoubt()
	mayReturn := func(absent place.Status) bool { return slices.Contains(doubt.Holders, absent.Run) }
	isFinal := len(doubt.Holders) > 0 && !slices.ContainsFunc(c.round.view.Absent, mayReturn)
	if !isFinal && !c.isForked(empty.Seen) {
		return doubt
	}
	// The empty copy has seen all their changes and one more, so it replaces every other.
	s.writer = replica.Dot{Writer: s.env.NewWriter(), N: 1}
	empty.Seen[s.writer.Writer] = s.writer.N
	s.install(empty, holders.Note{Complete: true})
	return message.Recent{}
}

// isForked reports whether no copy has all the changes that the copies have together.
func (c *Claim) isForked(all replica.Vector) bool {
	includesAll := func(p message.Promise) bool { return p.Seen.Includes(all) }
	return !c.shard.copy.Seen.Includes(all) && !slices.ContainsFunc(c.promises, includesAll)
}

// goneAmong returns those of a cache's recent homes that are not reachable. No ledger lists them, since they have no disks.
func (v *View) goneAmong(recent message.Recent) (gone holders.List) {
	for _, run := range recent.Holders {
		if !v.isPresent(run) {
			gone = append(gone, holders.Holder{Disk: run, Zone: recent.Zones[run]})
		}
	}
	return gone
}
