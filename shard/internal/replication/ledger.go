package replication

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// Ledger is a member's list of the others that have files of the map, for all its shards. A claimant judges saved copies by the ledgers
// of the members that answer; see package holders. A member without a disk keeps one too, since it may have to judge their copies.
//
// Each entry has four marks, which decide whether a claimant may serve a shard while that holder is absent:
//
//   - Alone: the holder may have committed writes on its own disk only, so no other disk can make up for it.
//   - Behind: all shards have been served and copied without it, so it has nothing that the others lack.
//   - GivenUp: it will not return with its files, so nobody waits for it. The entry is removed once the holder is behind, too.
//   - Unseen: this member has not met it in the present run, and knows it only from a disk.
//
// The driver saves the list after each change.
//
// The zero value is an empty ledger. It is not safe for concurrent use.
type Ledger struct {
	list holders.List
	// absentSince has the holders that are not reachable, by disk.
	absentSince map[uint64]time.Time
	// isServed is set once this run knows that the map serves keys, and does not only wait for members.
	isServed bool
}

// Holders returns a copy of the list.
func (l *Ledger) Holders() holders.List { return slices.Clone(l.list) }

// Absent returns the holders that are not reachable.
func (l *Ledger) Absent() holders.List { return l.list.Where(l.isAbsent) }

// AbsentSince returns since when the holder of a disk has not been reachable.
func (l *Ledger) AbsentSince(disk uint64) (_ time.Time, isAbsent bool) {
	since, isAbsent := l.absentSince[disk]
	return since, isAbsent
}

func (l *Ledger) isAbsent(h holders.Holder) bool {
	_, is := l.absentSince[h.Disk]
	return is
}

// noteAbsent notes that the holder of a disk is not reachable, unless that is known.
func (l *Ledger) noteAbsent(disk uint64, now time.Time) {
	if l.absentSince == nil {
		l.absentSince = map[uint64]time.Time{}
	}
	if _, isKnown := l.absentSince[disk]; !isKnown {
		l.absentSince[disk] = now
	}
}

// Restore begins a run with the list that the last run has saved. All holders on it count as absent until they are seen.
//
// former is zero, unless this member's own files were found damaged or copied. The member then has a new number for them, and former
// has the old one. The undamaged files count as a holder that has gone for good, so that a shard which needs them counts its loss.
func (l *Ledger) Restore(saved holders.List, former holders.Holder, now time.Time) {
	if former.Disk != 0 {
		former.GivenUp = true
		former.Alone = !saved.HasCurrent() // all other holders were behind, so this member was writing alone
		saved.Add(former)
	}
	for i := range saved {
		saved[i].Unseen = true
		l.noteAbsent(saved[i].Disk, now)
	}
	l.list = saved
}

// Adopt adds what this member has heard of absent holders, so that it can name them, tell when they are given up, and judge copies when
// its informant has gone. ownDisk is the number of its own files.
func (l *Ledger) Adopt(absent holders.List, ownDisk uint64, now time.Time) {
	for _, h := range absent {
		known := l.list.Find(h.Disk)
		if h.Disk == ownDisk || (known != nil && !l.isAbsent(h)) {
			continue
		}
		if known != nil && !known.GivenUp { // the driver has more to do when it gives a holder up
			h.GivenUp = false
		}
		l.list.Add(h)
		l.noteAbsent(h.Disk, now)
	}
}

// NoteView brings the list up to date with the reachable members. nameOf returns the name of a member, or "" if it is unknown.
func (l *Ledger) NoteView(v *View, nameOf func(member.NodeID) string, now time.Time) {
	var present []uint64
	for _, run := range v.peerRuns() {
		status := v.Statuses[run]
		present = append(present, status.Disk)
		l.notePresent(status, nameOf)
	}
	for _, h := range l.list {
		if slices.Contains(present, h.Disk) {
			delete(l.absentSince, h.Disk)
		} else {
			l.noteAbsent(h.Disk, now)
		}
	}
	// If this member crashes, the only other holder that is left goes on alone. A member that stops decides that in NoteStop.
	left := l.list.Where(l.mayGoOn)
	crashLeavesOne := len(left) == 1 && !l.isAbsent(left[0]) && v.Self.Phase < place.Draining
	if crashLeavesOne {
		l.markAlone(left[0].Disk)
	}
	l.markSoleServer(v)
}

// NoteOffer is called before this member handles an offer, which shows that the map serves keys.
func (l *Ledger) NoteOffer(v *View) {
	l.isServed = true
	l.markSoleServer(v)
}

// markSoleServer marks a member that serves alone while this one is joining or leaving, since no write waits for this one. By the time
// of NoteStop, that member may be stopping too. A disk that is slow or has failed counts, since it may recover unnoticed.
func (l *Ledger) markSoleServer(v *View) {
	isLeftOut := v.Self.Phase >= place.Leaving || (v.Self.Phase == place.Copying && l.isServed)
	if next := successorsIn(v); isLeftOut && len(next.working) <= 1 {
		l.markAlone(next.all...)
	}
}

// mayGoOn reports whether a holder may be among those that serve after this member. One that is behind is not, and neither is one that
// this run has seen go.
func (l *Ledger) mayGoOn(h holders.Holder) bool { return !h.Behind && (h.Unseen || !l.isAbsent(h)) }

// markAlone marks the holders of some disks as alone.
func (l *Ledger) markAlone(disks ...uint64) {
	for _, disk := range disks {
		if h := l.list.Find(disk); h != nil {
			h.Alone = true
		}
	}
}

// successors describes the members that serve and are not stopping.
type successors struct {
	members      int
	all, working []uint64 // their disks, in no order
}

func successorsIn(v *View) (s successors) {
	for _, status := range v.Statuses { //purity:ok the order of the disks does not matter
		if status.Phase != place.Serving {
			continue
		}
		s.members++
		if status.Disk == 0 {
			continue
		}
		s.all = append(s.all, status.Disk)
		if status.Health == place.Working {
			s.working = append(s.working, status.Disk)
		}
	}
	return s
}

// notePresent adds or renews the entry of a reachable member. A renewed entry loses all marks but Alone.
func (l *Ledger) notePresent(status place.Status, nameOf func(member.NodeID) string) {
	for i := range l.list {
		h := &l.list[i]
		if h.ID == status.ID && h.Disk != status.Disk { // the member is back without these files
			h.GivenUp = true
		}
	}
	known := l.list.Find(status.Disk)
	takesData := status.Disk != 0 && status.Phase >= place.Copying
	if known == nil {
		if !takesData {
			return
		}
		l.list = append(l.list, holders.Holder{})
		known = &l.list[len(l.list)-1]
	}
	*known = holders.Holder{Disk: status.Disk, ID: status.ID, Epoch: status.Epoch, Zone: status.Zone, Name: known.Name, Alone: known.Alone}
	if name := nameOf(status.ID); name != "" {
		known.Name = name
	}
}

// GiveUp ends the wait for an absent holder, and reports whether it has. It does nothing if the holder's entry has changed since the
// driver has read it.
func (l *Ledger) GiveUp(absent holders.Holder) bool {
	known := l.list.Find(absent.Disk)
	if known == nil || *known != absent {
		return false
	}
	known.GivenUp = true
	return true
}

// IsOutdated reports whether [Ledger.MarkAbsentBehind] would change the list.
func (l *Ledger) IsOutdated(v *View) bool { return !slices.Equal(l.list, l.withAbsentBehind(v)) }

// MarkAbsentBehind notes that all shards are complete and placed among the members of a view, so the absent holders have nothing that those lack. It
// returns the holders that it has removed, because they were given up.
func (l *Ledger) MarkAbsentBehind(v *View) (removed holders.List) {
	removed = l.list.Where(func(h holders.Holder) bool { return h.GivenUp })
	l.list = l.withAbsentBehind(v)
	for _, h := range removed {
		delete(l.absentSince, h.Disk)
	}
	return removed
}

// withAbsentBehind returns the list for a map that has all its shards without the absent members. It lacks those that are given up,
// marks the absent ones as behind, and marks a present one as alone if a single crash could leave it so.
func (l *Ledger) withAbsentBehind(v *View) holders.List {
	next := l.list.Where(holders.Holder.IsAwaited)
	present := len(next) - len(next.Where(l.isAbsent))
	mayBeLeftAlone := present == 1 || v.isPair // if this member or the other of the pair crashes
	for i := range next {
		h := &next[i]
		h.Behind = l.isAbsent(*h)
		h.Alone = !h.Behind && mayBeLeftAlone
	}
	return next
}

// NoteStop notes who goes on without this member, which is about to be gone. If just one of them has a working disk, that one may
// acknowledge writes alone.
//
// If members go on without any working disk, they cannot save who joins them later. Any holder may then get a later state, even one that is
// absent now. NoteStop returns them all in that case, and the driver must pass them to [Shard.NoteHolders] for each shard.
func (l *Ledger) NoteStop(v *View) (mayGetMore []uint64) {
	switch next := successorsIn(v); {
	case len(next.working) == 1:
		l.markAlone(next.working...)
	case len(next.working) == 0 && next.members > 0:
		for _, h := range l.list.Where(holders.Holder.IsAwaited) {
			mayGetMore = append(mayGetMore, h.Disk)
		}
		l.markAlone(mayGetMore...)
	}
	return mayGetMore
}
