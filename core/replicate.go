package core

import (
	"github.com/hearsay-gossip/hearsay/core/copies"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/parts/confirm"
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
	return m.copies.Disks(d.Seq)
}

// replicate begins a wait for copies.
func (m *Machine) replicate(now Time, in *Replicate) {
	m.copies.Add(now, (*copies.Wait)(in))
	wanted := in.Members
	if wanted == 0 {
		wanted = m.swim.Live()
	}
	if in.Outcome == copies.Pending && m.confirm.Reached(in.Dot.Seq) < wanted {
		m.confirm.Add(now, new(confirm.Wait)) // while that lasts, the members that receipts have not counted are asked
	}
}

// writeProgress implements [copies.Writes].
type writeProgress struct {
	*facts.Store
	*confirm.Tracker
}
