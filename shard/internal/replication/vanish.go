package replication

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// A write is committed by the primary and its fastest follower, so the copy of a third member is complete, but may lack the latest writes.
// That does no harm while one of the two remains. If both vanish, the third must not take the keys that it lacks for missing, since their
// disks will bring them back. Each member therefore remembers who has had the shard since its own copy last caught up, and tells a claimant.

// Fate is what the failure detector says about a member that is not reachable.
type Fate uint8

// The fates.
const (
	Undecided Fate = iota // it is suspected, and the verdict is due soon
	Stopped               // its run has ended for certain
	Silent                // it may be serving beyond a partition
)

// noteHomes adds the homes of the present layout to those that may have writes which this member lacks.
func (s *Shard) noteHomes() {
	if s.recent.IsDoubted { // the list then has only the silent members, since this one is the primary of all others
		return
	}
	homes := s.view.Homes[s.id]
	hasDisk := func(home place.Home) bool { return s.view.Statuses[home.Run].Disk != 0 }
	if !slices.ContainsFunc(homes, hasDisk) { // what crashed members had in memory never returns
		return
	}
	s.recent.Primaries = with(s.recent.Primaries, homes[0].Run)
	for _, home := range homes {
		s.recent.Holders = with(s.recent.Holders, s.view.Statuses[home.Run].Holder())
	}
}

// with returns a list that includes some numbers. It leaves the given list as it is, which a message or the log may still hold.
func with(list []uint64, numbers ...uint64) []uint64 {
	for _, n := range numbers {
		if !slices.Contains(list, n) {
			list = append(slices.Clip(list), n)
		}
	}
	return list
}

// forgetFormerHomes is called when this member's copy has all that the former homes had. That is so when it has become the primary, has
// begun to follow one, or has learnt that the shard is placed.
func (s *Shard) forgetFormerHomes() {
	if !s.recent.IsDoubted {
		s.recent = message.Recent{}
		s.noteHomes()
	}
}

// IsDoubted reports whether this member has served the shard although silent members may have writes that it lacks. The ledger must
// then not mark those as behind, or else nobody would count the loss when they are given up.
func (s *Shard) IsDoubted() bool { return s.recent.IsDoubted }

// gap describes the writes that the live copies of a claim may lack.
type gap struct {
	// vanished are the absent members whose disks may be the only ones with such writes. It is empty if there is no gap.
	vanished holders.List
	// recent is what the member with the live copy has said about its shard's homes.
	recent message.Recent
}

// findGap asks of each live copy which members may have writes that it lacks, and combines the answers:
//
//  1. If an earlier primary has gone on in spite of a gap, its answer counts, so that the doubt lasts until a vanished member is back.
//  2. Otherwise one copy without a gap proves that there is none, since the claim joins that copy.
//  3. Otherwise any of the gaps will do. Once a member of that gap is back, the join has all that one copy has lacked.
func (c *Claim) findGap() gap {
	s := c.shard
	var gaps []gap
	add := func(isLive bool, recent message.Recent, of *place.Status) {
		if isLive {
			gaps = append(gaps, gap{c.round.vanished(recent, of), recent})
		}
	}
	add(s.complete, s.recent, &c.round.view.Self)
	for k, p := range c.promises {
		add(p.Complete, p.Recent, c.round.Peers[k].Status())
	}
	for _, g := range gaps {
		if g.recent.IsDoubted {
			return g
		}
	}
	if slices.ContainsFunc(gaps, func(g gap) bool { return len(g.vanished) == 0 }) {
		return gap{}
	}
	return gaps[0]
}

// vanished returns those of a survivor's recent homes that have not answered, if they may have committed writes among themselves.
func (r *Round) vanished(recent message.Recent, survivor *place.Status) holders.List {
	isGone := func(run uint64) bool {
		_, isPresent := r.view.Statuses[run]
		return !isPresent
	}
	if !slices.ContainsFunc(recent.Primaries, isGone) { // a primary has all its writes
		return nil
	}
	absent := r.absent.Where(func(h holders.Holder) bool { return slices.Contains(recent.Holders, h.Disk) })
	// A commit needs two disks, so a single absent holder hides no write, unless it was the only one.
	mayHaveCommitted := len(absent) >= 2 || (len(absent) == 1 && len(recent.Holders) == 1)
	if !mayHaveCommitted {
		return nil
	}
	// A commit also needs a second zone if the shard has one, so the holders of one zone hide no write from a home in another.
	// That does not hold while that home waits for a snapshot.
	zone := absent[0].Zone
	areInOneZone := !slices.ContainsFunc(absent, func(h holders.Holder) bool { return h.Zone != zone })
	isHomeInOtherZone := survivor.Zone != zone && slices.Contains(recent.Holders, survivor.Holder())
	if areInOneZone && isHomeInOtherZone && !recent.NeedsSnapshot {
		return nil
	}
	return absent
}

// judgeGap decides whether a shard is served although some members have vanished. With Failed, the claimant waits for the failure detector.
func (s *Shard) judgeGap(vanished holders.List) (_ Verdict, awaits string) {
	stopped := vanished.Where(func(h holders.Holder) bool { return h.GivenUp || s.env.FateOf(h.ID) == Stopped })
	awaited := stopped.Where(holders.Holder.IsAwaited)
	hasQuorumStopped := len(stopped) >= min(len(vanished), 2) // so some writes may be on stopped disks alone
	isUndecided := func(h holders.Holder) bool { return h.IsAwaited() && s.env.FateOf(h.ID) == Undecided }
	switch {
	case hasQuorumStopped && len(awaited) > 0:
		return Waiting, namesOf(awaited)
	case hasQuorumStopped: // and all of them are given up
		return Partial, ""
	case slices.ContainsFunc(vanished, isUndecided):
		return Failed, ""
	}
	return Doubtful, namesOf(vanished)
}

// noteGap has a new primary remember the gap in spite of which it serves, or forget an earlier one.
func (s *Shard) noteGap(g gap, v Verdict) {
	switch v {
	case Doubtful:
		s.recent = message.Recent{Primaries: g.recent.Primaries, IsDoubted: true}
		for _, h := range g.vanished {
			s.recent.Holders = append(s.recent.Holders, h.Disk)
		}
	case Whole, Partial:
		s.recent.IsDoubted = false
		s.forgetFormerHomes()
	default:
	}
}
