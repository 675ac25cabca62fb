package antientropy

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Reply writes the records and the metadata that answer one payload of a peer. A small answer is one
// payload, and a large one several frames. What has no room in the present batch is only noted, and
// is read and sent when that batch has arrived; see package flow.
type Reply struct {
	node     Node
	swim     *swim.Machine
	metadata *metadata.Store
	out      *effect.Out
	flow     flow.Sender

	debts map[member.NodeID]*debt

	// The answer of this step.
	begun      bool
	to         effect.Peer
	first      int  // index of its first send
	size, room int  // in bytes
	hold       bool // more will follow soon, though nothing is owed yet
}

// debt is what a peer is still to get.
type debt struct {
	items []item
	has   map[member.NodeID]bool // members whose metadata is among the items
	joins []wire.Seq             // that these items answer
	hold  bool                   // see Reply.hold
}

// item is what a peer lacks of one member.
type item struct {
	id       member.NodeID
	standing bool // its record and, if it is dead or has left, the accusation that says so
	metadata bool // its metadata above version from of the generation
	from     wire.Version
	gen      wire.Generation
}

// Begin begins the answer of this step, unless it was begun before.
func (r *Reply) Begin(to effect.Peer) {
	if r.begun {
		return
	}
	r.begun, r.to, r.first, r.size, r.room = true, to, len(r.out.Sends), 0, r.flow.Room(to.ID)
	if !r.flow.Controls(to.ID) {
		r.room = 1<<31 - 1 // no limit
	}
	if !r.flow.Active(to.ID) {
		delete(r.debts, to.ID)
	}
}

// SetHold says whether more will follow this answer, also if its end is sent in a later batch.
func (r *Reply) SetHold(hold bool) {
	r.hold = hold
	if b := r.debts[r.to.ID]; b != nil {
		b.hold = hold
	}
}

// IsJoining reports whether a peer is still to get a part of the answer to its join.
func (r *Reply) IsJoining(id member.NodeID) bool {
	b := r.debts[id]
	return b != nil && len(b.joins) > 0
}

// Next makes sure that there is an open send with room for one more message.
func (r *Reply) Next() {
	if !r.out.Reopen(r.to.ID, r.to.Addr, r.to.Lane) || r.out.Last().Size() > wire.FrameTarget {
		r.out.Open(r.to.ID, r.to.Addr, r.to.Lane)
	}
}

// AddMember sends all that is known of a member, now or in a later batch.
func (r *Reply) AddMember(now member.Time, id member.NodeID) {
	r.add(now, item{id: id, standing: true, metadata: true})
}

// add sends an item, or as much of it as there is room for. The rest is added to the debt.
func (r *Reply) add(now member.Time, it item) {
	if r.write(now, &it) {
		return
	}
	b := r.debt()
	isNoted := b.has[it.id] && !it.standing
	if isNoted || len(b.items) >= 2*r.swim.Len() {
		return // the peer has asked twice
	}
	b.items = append(b.items, it)
	b.has[it.id] = b.has[it.id] || it.metadata
}

func (r *Reply) debt() *debt {
	b := r.debts[r.to.ID]
	if b == nil {
		if r.debts == nil {
			r.debts = make(map[member.NodeID]*debt)
		}
		b = &debt{has: make(map[member.NodeID]bool)}
		r.debts[r.to.ID] = b
	}
	return b
}

// write sends an item while there is room, and reports whether all of it was sent. Otherwise the
// item is changed to the rest.
//
// The first part of the metadata is in the same frame as the record, and says how much there is. So
// the receiver knows that it has to wait for the rest.
func (r *Reply) write(now member.Time, it *item) bool {
	for it.standing || it.metadata {
		if r.size >= r.room {
			return false
		}
		var d *wire.Delta
		var msg wire.Message
		if it.metadata {
			d = r.metadata.Delta(it.id, it.gen, it.from, wire.FrameTarget)
			msg = r.node.Signed(it.id, d)
		}
		if msg == nil && !it.standing {
			break
		}
		r.Next()
		before := r.out.Last().Size()
		if it.standing {
			r.swim.AddStanding(now, it.id)
			if remains := r.node.Remains(it.id); remains != nil {
				r.out.Add(remains)
			}
		}
		if msg != nil {
			r.out.Add(msg)
		}
		if d != nil {
			it.gen, it.from = d.Generation, d.To
		}
		if it.standing && it.metadata {
			if a := r.node.Announcement(it.id); a != nil {
				r.out.Add(a)
			}
		}
		it.standing, it.metadata = false, d != nil && d.To < d.Latest
		r.size += r.out.Last().Size() - before
	}
	return true
}

// joinsMax bounds the joins of one peer that wait for the same view.
const joinsMax = 16

// AddView answers a join with all members. Referrals may bring several joins of a peer here, and all get their
// ack. The view begins again, since the earlier join may be that of another process.
func (r *Reply) AddView(now member.Time, join wire.Seq) {
	joins := []wire.Seq{join}
	if b := r.debts[r.to.ID]; b != nil {
		joins = append(joins, b.joins[:min(len(b.joins), joinsMax-1)]...)
	}
	delete(r.debts, r.to.ID)
	for i := range r.swim.Len() {
		r.AddMember(now, r.swim.IDOf(i))
	}
	if b := r.debts[r.to.ID]; b != nil {
		b.joins = joins
		return
	}
	r.endJoins(now, joins)
}

func (r *Reply) endJoins(now member.Time, joins []wire.Seq) {
	for _, join := range joins {
		r.Next()
		r.node.EndView(now, join)
	}
}

// resume sends the next batch to a peer that has taken the last one.
func (r *Reply) resume(now member.Time, to effect.Peer, answer wire.FlowStage) {
	r.Begin(to)
	b := r.debts[to.ID]
	if b == nil {
		return
	}
	if answer == wire.FlowEnough {
		b.items = nil
	}
	r.hold = b.hold
	done := 0
	for ; done < len(b.items) && r.write(now, &b.items[done]); done++ {
		delete(b.has, b.items[done].id)
	}
	b.items = slices.Delete(b.items, 0, done)
	if len(b.items) > 0 {
		return
	}
	delete(r.debts, to.ID)
	r.endJoins(now, b.joins)
}

// End ends the answer of this step, if there is one.
func (r *Reply) End(now member.Time) {
	if !r.begun {
		return
	}
	r.begun = false
	left := 0
	if b := r.debts[r.to.ID]; b != nil {
		left = len(b.items)
	}
	r.flow.Answered(now, r.to, r.first, r.size, uint64(left))
	if r.hold {
		r.hold = false
		r.flow.Hold(r.to)
	}
}

// Release tells a peer that nothing more will follow; see [Reply.SetHold].
func (r *Reply) Release(to effect.Peer) { r.flow.Release(to) }

// Transfers returns how many peers are still to get a part of an answer.
func (r *Reply) Transfers() int { return len(r.debts) }

// Unreachable stops telling the peer at an address that batches are coming, so that it asks another member.
func (r *Reply) Unreachable(addr netip.AddrPort) { r.flow.Unreachable(addr) }

// OnProgress notes that the stream to a peer is slow, but works.
func (r *Reply) OnProgress(now member.Time, id member.NodeID) { r.flow.OnProgress(now, id) }

// tick sends reminders, and drops the debts of transfers that were given up.
func (r *Reply) tick(now member.Time) {
	r.flow.Tick(now)
	maps.DeleteFunc(r.debts, func(id member.NodeID, _ *debt) bool { return !r.flow.Active(id) })
}
