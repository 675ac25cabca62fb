package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// divergence counts the differences between stores that only a fault explains. Two stores with the same writes may hold other
// values for a moment: each ends a lease by itself, and one that was away learns of forgotten deletions only by an audit. The roots do
// not tell that from a fault, so the result of the audit decides.
type divergence struct {
	count uint64

	expected effect.Timer // runs while this node may hold values that were deleted in its absence
	// deletedAt is the context root at which an audit deleted an unexpected value; 0: none. A write that is on its way may explain it.
	deletedAt uint64
	deletedBy member.NodeID // the peer of that audit, which would know such a write

	roots   wire.Roots   // of this node, when a peer last held other values
	repairs effect.Timer // since those were first found
}

// auditTime is ample for an audit and its repetitions.
const auditTime = time.Minute

// expect notes that this node may have missed deletions.
func (d *divergence) expect(now member.Time) { d.expected.Start(now, auditTime) }

// onDead notes that a peer has called a value of this node dead. Leases and values with a TTL end by themselves.
func (d *divergence) onDead(now member.Time, by member.NodeID, e *Entry, context uint64) {
	if !e.Leased() && e.expires == 0 && !d.expected.Running(now) {
		d.deletedAt, d.deletedBy = context, by
	}
}

// onAgreement takes the content root of a peer that knows the same writes. A difference also counts if no audit removes it.
func (d *divergence) onAgreement(now member.Time, peer member.NodeID, mine wire.Roots, theirs uint64) {
	if peer == d.deletedBy && d.deletedAt != 0 && d.deletedAt == mine.Context {
		d.count++
		d.deletedAt = 0
	}
	switch {
	case theirs == mine.Content:
		d.repairs.Stop()
	case d.roots != mine || d.repairs.Stopped():
		d.roots = mine
		d.repairs.Start(now, auditTime)
	case d.repairs.Due(now):
		d.count++
		d.repairs.Stop()
	}
}
