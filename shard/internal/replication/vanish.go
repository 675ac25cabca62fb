package replication

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// A write is committed by the primary and its fastest follower, so the copy of a third member is complete, but may lack the latest writes.
// That does no harm while one of the two remains. If both vanish, the third must not take the keys that it lacks for missing, since their
// disks will bring them back. Each member therefore remembers who has had the shard since its own copy last caught up, and tells a claimant.
//
// If the two are only silent, the shard is served in *doubt*. The followers share that doubt, and each note lists the two, so it outlasts
// the primary. If only saved copies remain, they wait for the two like for any holders that may have a later state.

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
	homes := s.view.Homes[s.id]
	hasDisk := func(home place.Home) bool { return s.view.Statuses[home.Run].Disk != 0 }
	// What crashed members had in memory never returns, so only a cache asks who they were; see cache.go.
	isNeeded := s.view.IsCache || slices.ContainsFunc(homes, hasDisk)
	if !isNeeded || len(homes) == 0 {
		return
	}
	s.recent.Primaries = with(s.recent.Primaries, homes[0].Run)
	isHome := slices.ContainsFunc(homes, func(home place.Home) bool { return home.Run == s.view.Self.Run })
	if !isHome || s.view.Self.Phase == place.Copying {
		s.recent.WasLeftOut = true
		s.recent.WasAlone = s.recent.WasAlone || !slices.ContainsFunc(homes[1:], s.isSureFollower)
	}
	zones := map[uint64]string{} // a message may still hold the old map
	for _, home := range homes {
		status := s.view.Statuses[home.Run]
		s.recent.Holders = with(s.recent.Holders, status.Holder())
		if s.view.IsCache && status.Zone != "" {
			zones[home.Run] = status.Zone
		}
	}
	if len(zones) > 0 {
		maps.Copy(zones, s.recent.Zones)
		s.recent.Zones = zones
	}
}

// isSureFollower reports whether the primary's writes wait for a home, and a claim would miss that home if it vanished. The primary may
// know more than this member: that a follower which is draining has left, or that a stand-in without room was passed over.
func (s *Shard) isSureFollower(home place.Home) bool {
	status := s.view.Statuses[home.Run]
	mayBePassedOver := home.StandsIn && (status.Full || status.Short)
	wouldBeMissed := s.view.IsCache || status.Disk != 0
	return s.copies > 1 && status.Phase == place.Serving && !mayBePassedOver && wouldBeMissed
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

// forgetFormerHomes is called when this member's copy has all that the former homes had, or the doubt covers the rest. That is so when it
// has become the primary, has begun to follow one, or has learnt that the shard is placed.
func (s *Shard) forgetFormerHomes() {
	s.recent = message.Recent{}
	s.noteHomes()
}

// IsDoubted reports whether this member's copy has been served although silent members may have writes that it lacks. The ledger must
// then not mark those as behind, or else nobody would count the loss when they are given up.
func (s *Shard) IsDoubted() bool { return len(s.doubt.Holders) > 0 }

// gap describes the writes that the live copies of a claim may lack.
type gap struct {
	// vanished are the absent members whose disks may be the only ones with such writes. It is empty if there is no gap.
	vanished holders.List
	// primaries are the runs that may have made those writes.
	primaries []uint64
}

func (g gap) isEmpty() bool { return len(g.vanished) == 0 }

// add widens the gap by another.
func (g *gap) add(other gap) {
	if !other.isEmpty() {
		g.vanished, g.primaries = holders.Absent(nil, g.vanished, other.vanished), with(g.primaries, other.primaries...)
	}
}

// findGap asks of each live copy which members may have writes that it lacks, and combines the answers:
//
//  1. The doubt of each copy counts, so that it lasts until a silent member is back. In a cache, it counts only as a gap of that copy, since
//     the silent members may have handed the shard over and ended.
//  2. Beyond that, one copy without a gap proves that there is none, since the claim joins that copy.
//  3. Otherwise any of the gaps will do. Once a member of that gap is back, the join has all that one copy has lacked.
func (c *Claim) findGap() (all gap) {
	s, r := c.shard, c.round
	var gaps []gap
	add := func(isLive bool, recent, doubt message.Recent, of *place.Status) {
		if !isLive {
			return
		}
		own, doubted := gap{r.vanished(recent, of), recent.Primaries}, gap{r.vanished(doubt, of), doubt.Primaries}
		if r.view.IsCache {
			own.add(doubted)
		} else {
			all.add(doubted)
		}
		gaps = append(gaps, own)
	}
	add(s.complete, s.recent, s.doubt, &r.view.Self)
	for k, p := range c.promises {
		add(p.Complete, p.Recent, p.Doubt, r.Peers[k].Status())
	}
	if !slices.ContainsFunc(gaps, gap.isEmpty) {
		all.add(gaps[0])
	}
	return all
}

// vanished returns those of a survivor's recent homes that have not answered, if they may have committed writes among themselves.
func (r *Round) vanished(recent message.Recent, survivor *place.Status) holders.List {
	isGone := func(run uint64) bool { return !r.view.isPresent(run) }
	if !slices.ContainsFunc(recent.Primaries, isGone) { // a primary has all its writes
		return nil
	}
	absent := r.absent.Where(func(h holders.Holder) bool { return slices.Contains(recent.Holders, h.Disk) })
	if r.view.IsCache {
		absent = r.view.goneAmong(recent)
	}
	// A commit needs two holders, so a single absent holder hides no write, unless it may have been the only home.
	mayHaveBeenAlone := recent.WasAlone || len(recent.Holders) == 1
	mayHaveCommitted := len(absent) >= 2 || (len(absent) == 1 && mayHaveBeenAlone)
	if !mayHaveCommitted {
		return nil
	}
	// A commit also needs a second zone if the shard has one, so the holders of one zone hide no write from a home in another.
	// That does not hold while that home waits for a snapshot.
	zone := absent[0].Zone
	areInOneZone := !slices.ContainsFunc(absent, func(h holders.Holder) bool { return h.Zone != zone })
	hasStayedHome := !recent.WasLeftOut && slices.Contains(recent.Holders, survivor.Holder())
	if areInOneZone && survivor.Zone != zone && hasStayedHome && !recent.NeedsSnapshot {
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

// asDoubt returns what a primary must remember if it serves in spite of the gap.
func (g gap) asDoubt() message.Recent {
	doubt := message.Recent{Primaries: g.primaries}
	for _, h := range g.vanished {
		doubt.Holders = append(doubt.Holders, h.Disk)
	}
	return doubt
}
