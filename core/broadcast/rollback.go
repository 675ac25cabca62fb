package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// rollback finds out that this node uses numbers again, as after its machine was resumed from a memory snapshot. If the
// first member to acknowledge a broadcast calls it a duplicate, that member is asked which numbers it has heard.
type rollback struct {
	fresh  uint64       // the last broadcast of this node that was new to some member
	listed uint64       // the last one that a digest has listed
	rest   effect.Timer // after a question
}

const rollbackRest = time.Second

// onOwnAck takes the ack for a relay of a broadcast that this node has made in its present epoch.
func (tr *tree) onOwnAck(now member.Time, l *link, seq uint64, kind wire.AckKind) {
	r, fresh := &tr.rollback, kind != wire.AckDuplicate
	if tr.cfg.Acked != nil {
		tr.cfg.Acked(now, l.peer.ID, seq, fresh)
	}
	switch {
	case fresh:
		r.fresh = max(r.fresh, seq)
	case seq > r.fresh && !r.rest.Running(now):
		r.rest.Start(now, rollbackRest)
		unused := wire.AppendRun(nil, 0, wire.Run{After: wire.SeqMax - 1, To: wire.SeqMax}) // so the answer is only a digest
		tr.links.tell(l, &wire.Pull{Origin: tr.cfg.ID, Epoch: tr.cfg.Epoch, Runs: wire.NewRuns(unused, 0)})
	}
}

// RolledBack reports whether a member has heard a broadcast of this node's present epoch that this machine has not made.
func (m *Machine) RolledBack() bool { return m.rollback.listed > m.seq }

// Last returns the number of the last broadcast of this node.
func (m *Machine) Last() uint64 { return m.seq }
