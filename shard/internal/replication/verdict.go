package replication

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// Verdict is what a claimant makes of the copies that it has found.
type Verdict uint8

// The verdicts. With all but the first two, the claimant has become the primary.
const (
	Failed      Verdict = iota // the claim no longer stands, or cannot be judged yet
	MustCollect                // some copies have changes that the claimant lacks
	Whole                      // the copies have every acknowledged write
	Doubtful                   // they may lack some that silent members have; the shard is served, and the doubt is reported
	Partial                    // they may lack some, which nobody will bring back; the shard is served, and the loss is counted
	Waiting                    // the shard serves nothing, and nothing is copied, until members return
)

// hasLiveCopy reports whether this member or a peer has a complete copy that has been served in its present run.
func (c *Claim) hasLiveCopy() bool {
	return c.shard.complete || slices.ContainsFunc(c.promises, func(p message.Promise) bool { return p.Complete })
}

// judge decides whether the copies of the reachable members have every acknowledged write. If not, it also names the awaited members.
func (c *Claim) judge(isFull bool) (_ Verdict, awaits string) {
	if c.hasLiveCopy() {
		c.gap = c.findGap()
	}
	if c.round.view.IsCache { // a missing key is never wrong
		return Whole, ""
	}
	if c.hasLiveCopy() {
		if isFull && c.isKeptElsewhere() {
			return Waiting, "a member that has stopped, since the others have no room for its keys"
		}
		if !c.gap.isEmpty() {
			return c.shard.judgeGap(c.gap.vanished)
		}
		return Whole, ""
	}
	saved := c.savedCopies()
	if slices.ContainsFunc(saved, func(one holders.Copy) bool { return one.Complete }) {
		return c.judgeSaved(saved)
	}
	return c.round.judgeNoCopy()
}

// isKeptElsewhere reports whether the shard's live copies are all at members that are stopping, and that will keep them on their
// disks. A claimant that is full then need not fetch the shard, since nothing is lost. The caller has found at least one live copy.
func (c *Claim) isKeptElsewhere() bool {
	if c.shard.complete {
		return false
	}
	for k, p := range c.promises {
		if p.Complete && !c.round.Peers[k].Status().Keeps {
			return false
		}
	}
	return true
}

// savedCopies returns what this member and the peers have read from their disks.
func (c *Claim) savedCopies() []holders.Copy {
	s := c.shard
	copies := []holders.Copy{{Disk: c.round.view.Self.Disk, Complete: s.IsSaved(), Next: s.note.Next}}
	for k, p := range c.promises {
		copies = append(copies, holders.Copy{Disk: c.round.answers[k].Disk, Complete: p.Saved, Next: p.Next})
	}
	return copies
}

// judgeSaved judges a shard whose only complete copies are from disks, as after a stop of all members.
func (c *Claim) judgeSaved(copies []holders.Copy) (_ Verdict, awaits string) {
	r := c.round
	isDisklessAbsent := slices.ContainsFunc(r.view.Absent, func(absent place.Status) bool { return absent.Disk == 0 })
	judged := holders.Judge(copies, r.absent, isDisklessAbsent)
	// While members are still joining, this one may be the primary only for the moment. It would fetch the shard just to pass it on.
	isInterim := r.view.Self.Phase == place.Serving && !r.view.Homes[c.Shard][0].Stays
	switch {
	case judged == holders.Wait:
		return Waiting, namesOf(r.absent.Where(holders.Holder.IsAwaited).Where(holders.Holder.MayHaveMore))
	case isInterim:
		return Waiting, "members that are starting"
	case judged == holders.Partial:
		return Partial, ""
	}
	return Whole, ""
}

// judgeNoCopy judges a shard of which no reachable member has a complete copy. It is either out of reach, lost, or new.
func (r *Round) judgeNoCopy() (_ Verdict, awaits string) {
	awaited := r.absent.Where(holders.Holder.IsAwaited)
	mayBeOutOfReach := len(awaited) > 0 || r.view.Missing > 0 || r.isUnsure
	mayHaveExisted := r.mayHaveHadKeys || len(r.absent) > 0
	switch {
	case mayBeOutOfReach:
		return Waiting, namesOf(awaited)
	case mayHaveExisted:
		return Partial, ""
	}
	return Whole, ""
}

// namesOf lists holders that are ordered by name, for the text of an error.
func namesOf(awaited holders.List) string {
	var names []string
	for _, h := range awaited {
		names = append(names, strconv.Quote(h.Name))
	}
	return strings.Join(slices.Compact(names), ", ")
}
