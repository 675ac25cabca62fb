package freshness

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Only a member that exchanges packets with the holder of a write can find out that the write does not
// arrive. The others would agree with each other, and stay current. So an unsure answer names one write that
// is overdue, and its receiver treats that like one that it has seen itself. The age of the last sighting
// goes along, so that members cannot keep a lack alive by telling each other of it.

// Explain returns the mark for an unsure answer to a peer. It names the overdue writes in turn.
func (l *Ledger) Explain(now member.Time, peer member.NodeID) (u wire.Unsure) {
	behind := l.status.Behind
	for range behind {
		l.turn = (l.turn + 1) % len(behind)
		holder := behind[l.turn]
		if holder == peer || !l.cfg.Node.IsAlive(holder) {
			continue
		}
		if k := l.lackOf[holder]; k != nil && k.overdue {
			return wire.Unsure{Holder: holder, AgeMillis: millisSince(now, k.confirmed), Generation: k.first.Generation, Version: k.first.Version.Version}
		}
		if d := &l.debt; d.vector != nil && d.peer == holder {
			if u.Ref, u.Seq, u.Facts = l.cfg.Node.MissingFact(d.vector); u.Facts {
				u.Holder, u.AgeMillis = holder, millisSince(now, d.got)
				return u
			}
		}
	}
	return wire.Unsure{}
}

// millisSince rounds up.
func millisSince(now, then member.Time) uint64 { return uint64(now.Sub(then).Milliseconds()) + 1 }

// Told takes the mark of an answer to a question that was asked at asOf.
func (l *Ledger) Told(now, asOf member.Time, u *wire.Unsure) {
	kept := l.periods(lackKept)
	if u.Facts {
		kept = l.periods(debtKept)
	}
	if u.AgeMillis >= uint64(kept.Milliseconds()) || !l.cfg.Node.IsAlive(u.Holder) {
		return
	}
	seen := asOf.Add(-time.Duration(u.AgeMillis) * time.Millisecond)
	switch v := (Version{u.Generation, u.Version}); {
	case now.Sub(seen) >= kept:
	case u.Facts:
		l.toldOfFact(now, seen, u)
	case !l.cfg.Node.HasMetadata(u.Holder, v):
		l.noteLack(now, seen, u.Holder, v)
	}
}

func (l *Ledger) toldOfFact(now, seen member.Time, u *wire.Unsure) {
	entry := wire.VectorEntry{Ref: u.Ref, Above: wire.NewRuns(wire.AppendRun(nil, 0, wire.Run{After: u.Seq - 1, To: u.Seq}), 0)}
	count := 1
	if u.Seq == 1 {
		entry, count = wire.VectorEntry{Ref: u.Ref, Base: 1}, 0
	}
	var v wire.Vector
	v.SetEntries(wire.AppendVectorEntry(nil, &entry, count))
	vector := v.AppendBody(nil)
	if _, _, missing := l.cfg.Node.MissingFact(vector); !missing {
		return
	}
	switch d := &l.debt; {
	case d.vector == nil:
		l.Owes(now, u.Holder, none, vector) // one write is no evidence when it has come
		d.got = seen
	case d.peer == u.Holder:
		d.got = max(d.got, seen)
	}
}
