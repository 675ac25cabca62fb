package facts

import (
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// own is what this node writes: the origin of its present epoch, and the numbers of its writes. An
// earlier process of the node may have been in the same epoch, if the disk was rolled back, or a copy
// of the node may run.
type own struct {
	*origin               // nil until the store has its epoch
	seq      uint64       // of the last write
	first    uint64       // the first write of this epoch has the number first+1
	restored int          // bytes that it has written from backups in this epoch
	conflict bool         // another process of this node has written in the same epoch
	muted    bool         // the others listen to another process until this one begins a new epoch
	later    member.Epoch // the latest epoch of this node that others say is closed; see noteLater
	doubts   doubts       // see rollback.go
	// Until renewUntil, only leases up to the write renewUpTo are renewed; see mayRenew.
	renewUpTo  uint64
	renewUntil member.Time
}

// mayRenew reports whether to write a lease again that a peer has called dead. Each gets one try in a while:
// if the new one is dead as well, the key was deleted.
//
// Once that deletion is forgotten, a writer that was retired while it ran renews a deleted lease. A list of deleted
// leases would have to forget entries as well, and without renewals a program would lose all its leases after a long
// absence.
func (w *own) mayRenew(now member.Time, seq uint64) bool {
	if now >= w.renewUntil {
		w.renewUpTo, w.renewUntil = w.seq, now.Add(2*roundEvery)
	}
	return seq <= w.renewUpTo
}

// SetEpoch begins a new epoch of this node. Its writes are numbered from a point that depends on
// the anchor of this process, so that another process in the same epoch uses other numbers.
//
// The random part is in the numbers, because an epoch of 40 bits has too little room for it. A node cannot ask the
// cluster for an unused epoch, since it must be able to write while it is cut off. A new node key for each start would
// make dots unique too, but every restart would look like one member dying and another joining.
func (s *Store) SetEpoch(now member.Time, epoch member.Epoch) {
	if s.own.origin != nil && epoch == s.own.epoch {
		return
	}
	former, wrote := s.own.origin, wire.Run{After: s.own.first, To: s.own.seq}
	s.own.origin = s.context.originOf(s.cfg.ID, epoch)
	s.own.first = wire.Start(s.cfg.Anchor, epoch)
	s.own.seq = s.own.first
	s.own.conflict, s.own.restored, s.own.renewUntil = false, 0, 0
	if s.cfg.Broadcast != nil {
		s.own.doubts = append(s.own.doubts, doubt{origin: s.own.origin, Run: wire.Run{After: s.own.seq, To: s.own.seq}})
	}
	s.own.noteWrites(s.own.origin, s.own.known) // from the disk
	if former != nil {
		s.writer.keepLeases(now, former, wrote)
	}
	s.OnMember(s.cfg.ID) // leases of earlier epochs are void
}

// Own returns the present epoch of this node, and the writes that this process has made in it.
func (s *Store) Own() (member.Epoch, wire.Run) {
	return s.own.epoch, wire.Run{After: s.own.first, To: s.own.seq}
}

// SetMuted says whether another process runs with the key of this node, and the other members
// listen to that process for now. They may then end the leases of this one, which keeps them for its
// next epoch.
func (s *Store) SetMuted(muted bool) { s.own.muted = muted }

// noteLater handles a peer's list of the epochs of this node that are closed. It returns those up to
// the present epoch. If the list has a later epoch, this node was started from an old disk while
// its clock was wrong, and needs a new epoch after that one. Runs that end above
// [member.EpochCredible] cannot be true, and do not cause a new epoch.
func (w *own) noteLater(closed runs) runs {
	for _, r := range closed {
		if r.To <= uint64(member.EpochCredible) {
			w.later = max(w.later, member.Epoch(r.To))
		}
	}
	return closed.without(nil, runs{{After: uint64(w.epoch), To: wire.SeqMax}})
}

// Outdated returns the latest epoch that this node is known to have used, and reports whether it
// must begin a new one. It must if its present epoch or a later one is closed, or if another process
// of the node has written in the same epoch.
func (s *Store) Outdated() (member.Epoch, bool) {
	own := &s.own
	foreign := len(own.known) > 0 && (own.known[0].After < own.first || own.known.top() > own.seq)
	return max(own.epoch, own.later), own.conflict || foreign || own.later > own.epoch
}

// noteWrites checks writes that come from another member or from the disk. If some of them are from
// the present epoch of this node, and this process did not make them, another process of the node
// is or was in the same epoch. This process must then begin a new epoch.
func (w *own) noteWrites(o *origin, writes runs) {
	if o == w.origin && len(writes.without(nil, runs{{After: w.first, To: w.seq}})) > 0 {
		w.conflict = true
	}
}
