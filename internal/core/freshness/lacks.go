package freshness

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Version names a write of metadata, and all earlier ones of its owner.
type Version struct {
	Generation wire.Generation
	Version    wire.Version
}

func (v Version) after(w Version) bool {
	return v.Generation > w.Generation || v.Generation == w.Generation && v.Version > w.Version
}

// lack is metadata of one owner that exists and is not here. Of all versions that peers have named,
// it has the first and the latest. So an owner that writes all the time is not taken to be stuck.
type lack struct {
	owner         member.NodeID
	first, latest sighting
	shared        sighting    // a version that another member than the owner has; zero if none is known
	confirmed     member.Time // when a peer last named a version that is not here
	ask           member.Time // when to ask for it next
	overdue       bool
}

// sighting is the first time that a version was named.
type sighting struct {
	Version
	at     member.Time
	proven member.Time // the evidence at that time
}

// In probe periods.
const (
	// lackKept is for how long a lack counts that no peer confirms. Its owner is asked several times meanwhile.
	lackKept = 16
	// orphanKept is the same if the owner is not alive: it may have been the only one that had the write.
	orphanKept = 2
	// overdueAsk is the pause between questions about an overdue lack.
	overdueAsk = 5
)

// asksMax bounds the questions of one review.
const asksMax = 4

// PeerHas is Lacks for metadata that a peer has listed. If that is not its own, two members have it.
func (l *Ledger) PeerHas(now member.Time, peer, owner member.NodeID, v Version) {
	l.Lacks(now, owner, v)
	if k := l.lackOf[owner]; peer != owner && k.shared == (sighting{}) && l.cfg.Node.IsAlive(owner) {
		k.shared = sighting{v, now, l.kinds[Metadata].proven}
	}
}

// Lacks notes that an owner has written metadata that is not here.
func (l *Ledger) Lacks(now member.Time, owner member.NodeID, v Version) {
	l.noteLack(now, now, owner, v)
}

// noteLack is Lacks for metadata that some member saw at an earlier time.
func (l *Ledger) noteLack(now, confirmed member.Time, owner member.NodeID, v Version) {
	seen := sighting{v, now, l.kinds[Metadata].proven}
	k := l.lackOf[owner]
	if k == nil {
		if l.lackOf == nil {
			l.lackOf = make(map[member.NodeID]*lack)
		}
		k = &lack{owner: owner, first: seen, latest: seen, confirmed: confirmed, ask: now.Add(l.cfg.Period / 2)}
		l.lackOf[owner], l.lacks = k, append(l.lacks, k)
		l.soon(now)
	}
	k.confirmed = max(k.confirmed, confirmed)
	switch {
	case !v.after(k.latest.Version):
	case k.latest == k.first:
		k.latest = seen
	default:
		k.latest.Version = v // it keeps the earlier time, since the versions in between are older
	}
}

// Overdue reports whether metadata of an owner has been missing for longer than a node stays current.
func (l *Ledger) Overdue(owner member.NodeID) bool {
	k := l.lackOf[owner]
	return k != nil && k.overdue
}

// reviewLacks drops the lacks that have ended, and asks for the others.
func (l *Ledger) reviewLacks(now member.Time) {
	l.lacks = slices.DeleteFunc(l.lacks, func(k *lack) bool {
		if l.cfg.Node.HasMetadata(k.owner, k.first.Version) {
			k.first = k.latest
		}
		if l.cfg.Node.HasMetadata(k.owner, k.shared.Version) {
			k.shared = sighting{}
		}
		kept := l.periods(lackKept)
		if !l.cfg.Node.IsAlive(k.owner) {
			kept = l.periods(orphanKept)
		}
		ended := l.cfg.Node.HasMetadata(k.owner, k.first.Version) || now.Sub(k.confirmed) >= kept
		late := now.Sub(k.first.at) >= l.status.Grace && (k.overdue || !l.cfg.Node.Loading(now, Metadata))
		if overdue := late && !ended; overdue != k.overdue {
			k.overdue = overdue
			l.cfg.Out.Report(effect.Event{Kind: effect.MetaOverdue, ID: k.owner, Done: !overdue})
		}
		if ended && k.shared != (sighting{}) { // the evidence since then had this exception
			l.kinds[Metadata].proven = min(l.kinds[Metadata].proven, k.shared.proven)
		}
		if ended {
			delete(l.lackOf, k.owner)
		}
		return ended
	})
	if len(l.lacks) == 0 {
		l.lacks, l.lackOf = nil, nil
	}
	asked := 0
	for _, k := range l.lacks {
		if now < k.ask || asked == asksMax {
			continue
		}
		asked++
		l.cfg.Node.AskMetadata(now, k.owner, k.overdue)
		k.ask = now.Add(l.cfg.Period / 4)
		if k.overdue {
			k.ask = now.Add(l.periods(overdueAsk))
		}
	}
}
