package freshness

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// debt is the writes of facts that one peer had, while some of them are not here.
type debt struct {
	peer   member.NodeID
	vector []byte
	asOf   member.Time // when the peer was asked for the vector
	since  member.Time // when the first vector came
	got    member.Time // when the present one came
	proven member.Time // the evidence at since
	ask    member.Time // when to ask for the writes next
}

const (
	// debtKept is for how many probe periods a debt counts if its peer does not confirm it.
	debtKept = 60
	// debtsMax leaves room for healthy peers beside a few slow ones. Each debt costs a vector, and pings.
	debtsMax = 4
)

func (l *Ledger) debtTo(peer member.NodeID) *debt {
	for _, d := range l.debts {
		if d.peer == peer {
			return d
		}
	}
	return nil
}

// Owes takes the vector of the writes of facts that a peer had at some time. It keeps a copy.
func (l *Ledger) Owes(now member.Time, peer member.NodeID, asOf member.Time, vector []byte) {
	switch d := l.debtTo(peer); {
	case l.cfg.Node.HasFacts(vector):
		l.Prove(now, Facts, peer, asOf)
	case !l.WantsVector(now, peer):
	case d == nil:
		l.debts = append(l.debts, &debt{peer, slices.Clone(vector), asOf, now, now, l.kinds[Facts].proven, now.Add(l.cfg.Period / 2)})
		l.soon(now)
	default:
		d.vector, d.asOf, d.got, d.ask = slices.Clone(vector), asOf, now, now
	}
}

// WantsVector reports whether it is of use to ask a peer for its vector. A debt is renewed now and
// then, since the peer may have lost writes meanwhile. The pauses double, so that a node
// that lags by a constant time pays its debt before that.
func (l *Ledger) WantsVector(now member.Time, peer member.NodeID) bool {
	d := l.debtTo(peer)
	if d == nil {
		return len(l.debts) < debtsMax
	}
	return now.Sub(d.got) >= min(max(d.got.Sub(d.since), l.periods(2)), l.periods(debtKept/2))
}

// reviewDebts drops the debts that have ended, and asks for the others.
func (l *Ledger) reviewDebts(now member.Time) {
	l.debts = slices.DeleteFunc(l.debts, func(d *debt) bool {
		return !l.cfg.Node.IsAlive(d.peer) || now.Sub(d.got) >= l.periods(debtKept)
	})
	for _, d := range slices.Clone(l.debts) {
		switch {
		case l.cfg.Node.HasFacts(d.vector):
			l.Prove(now, Facts, d.peer, d.asOf)
		case now >= d.ask:
			d.ask = now.Add(l.cfg.Period / 2)
			if now.Sub(d.since) >= l.status.Grace {
				d.ask = now.Add(l.periods(2))
			}
			l.askFor(now, d)
		}
	}
}

// askFor asks for the writes of one debt only, since several answers would fill a slow link with copies. That is the
// oldest one. But its peer may be a slow writer, and so may the sender of a transfer. Then the others are asked beside it.
func (l *Ledger) askFor(now member.Time, d *debt) {
	switch loading := l.cfg.Node.Loading(now, Facts); {
	case !loading && d == l.debts[0]:
		l.cfg.Node.AskFacts(now, d.peer)
	case l.isCatchingUp(now, Facts):
	case loading, now.Sub(l.debts[0].since) >= l.status.Grace:
		l.cfg.Node.AskBeside(now, d.peer)
	}
}

// sharedDebt returns the oldest debt with a missing write that an earlier debt has, too; nil if there is none.
func (l *Ledger) sharedDebt() *debt {
	missing := make(map[[2]uint64]bool)
	for _, d := range l.debts {
		for ref, gap := range l.cfg.Node.MissingFacts(d.vector) {
			write := [2]uint64{uint64(ref), gap.After}
			if missing[write] {
				return d
			}
			missing[write] = true
		}
	}
	return nil
}
