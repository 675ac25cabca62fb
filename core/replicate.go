package core

import (
	"github.com/hearsay-gossip/hearsay/core/copies"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Replicate waits for copies of a write of shared facts; see [copies.Wait]. The machine keeps the input until it
// sets Outcome, in this step or a later one, or until it is abandoned.
type Replicate copies.Wait

// Abandon gives up a wait for copies.
type Abandon struct{ Wait *Replicate }

// Saved ends the save that [Output.Save] has asked for.
type Saved struct{ Failed bool }

func (*Replicate) input() {}
func (*Abandon) input()   {}
func (*Saved) input()     {}

// SavedOn returns how many live members are known to have a write on their disks that this node made in its
// present epoch, this node included. It is known only of those that a [Replicate] has asked.
func (m *Machine) SavedOn(d wire.Dot) int {
	if !m.facts.Wrote(d) {
		return 0
	}
	return m.writes.copies.Disks(d.Seq)
}

// replicate begins a wait for copies.
func (w *writeBroadcasts) replicate(now Time, in *Replicate) {
	w.copies.Add(now, (*copies.Wait)(in))
	wanted := in.Members
	if wanted == 0 {
		wanted = w.swim.Live()
	}
	if in.Outcome == copies.Pending && w.coverage.reached(in.Dot.Seq) < wanted {
		w.waits.add(now, new(Confirm)) // while that lasts, the members that receipts have not counted are asked
	}
}

// writeProgress implements [copies.Writes].
type writeProgress struct {
	*facts.Store
	coverage *coverage
}

func (p writeProgress) Sent(seq uint64) bool   { return !p.coverage.awaitsBroadcast(seq) }
func (p writeProgress) Reached(seq uint64) int { return p.coverage.reached(seq) }

func (p writeProgress) OnShown(now Time, id member.NodeID, seq uint64) {
	p.coverage.confirm(now, id, min(seq, p.coverage.lastWrite())) // it does not follow renewed leases
}
