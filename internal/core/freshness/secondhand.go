package freshness

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Only a member that exchanges packets with an owner can find out that its metadata does not arrive. The
// others would go on offering its services. So an answer names one write that is overdue, and its receiver
// treats that like one that it has seen itself; the owner learns that it has a problem. The age of the last
// sighting goes along, so that members cannot keep a lack alive by telling each other of it.

// Mark returns the mark for an answer to a peer, if that needs one. An empty mark says that this node may
// lack facts that the peer lacks, too. Others name the overdue metadata in turn.
func (l *Ledger) Mark(now member.Time, peer member.NodeID) (mark wire.Unsure, needed bool) {
	if l.isUnsureFor(now, peer) || l.lagging || l.unconfirmed {
		return mark, true
	}
	behind := l.status.Behind
	for range behind {
		l.turn = (l.turn + 1) % len(behind)
		k := l.lackOf[behind[l.turn]]
		if k == nil || !k.overdue || !l.cfg.Node.IsAlive(k.owner) {
			continue
		}
		if othersHaveIt := k.shared != (sighting{}); k.owner != peer || !othersHaveIt {
			age := uint64(now.Sub(k.confirmed).Milliseconds()) + 1 // rounded up
			return wire.Unsure{Holder: k.owner, AgeMillis: age, Generation: k.first.Generation, Version: k.first.Version.Version}, true
		}
	}
	return mark, false
}

// isUnsureFor reports whether this node and a peer together may still lack what most members have. They do not if
// the peer is one of those whose return has made this node a part of the majority again.
func (l *Ledger) isUnsureFor(now member.Time, peer member.NodeID) bool {
	l.recount(now)
	completes := !l.count.Apart() && slices.Contains(l.away, peer)
	return l.behindMost() && !completes
}

// Told takes a mark that names metadata, from an answer to a question that was asked at asOf.
func (l *Ledger) Told(now, asOf member.Time, u *wire.Unsure) {
	kept := l.periods(lackKept)
	if u.AgeMillis >= uint64(kept.Milliseconds()) || !l.cfg.Node.IsAlive(u.Holder) {
		return
	}
	seen := asOf.Add(-time.Duration(u.AgeMillis) * time.Millisecond)
	switch v := (Version{u.Generation, u.Version}); {
	case now.Sub(seen) >= kept:
	case u.Holder == l.cfg.ID:
		l.unsentUntil = now.Add(l.periods(overdueAsk))
		l.soon(now)
	case !l.cfg.Node.HasMetadata(u.Holder, v):
		l.noteLack(now, seen, u.Holder, v)
	}
}
