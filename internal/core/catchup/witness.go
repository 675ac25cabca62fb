package catchup

// While a node is down, its peers may go on without it, even if it has seen all of them leave: they may have restarted first.
// So the data on its disk is unconfirmed until the node has synced beside a witness. That is a peer of its last run,
// or another member that had the cluster's data when the two met. A new or rebuilt node is no witness, since it knows
// only what this node tells it.

// pastData is what a machine knows of the data with which the node has started.
type pastData struct {
	lineage       Lineage
	isUnconfirmed bool
	needsWitness  bool // see [Past]
	isHeld        bool // it needs a witness and has none, as of the last step
}

func pastDataOf(saved Saved, past Past) pastData {
	isUnconfirmed := past.MayBeOutdated && saved.State == Loaded && !saved.Bootstrapped
	return pastData{lineage: saved.Lineage, isUnconfirmed: isUnconfirmed, needsWitness: past.NeedsWitness}
}

// Confirm ends [Status.Unconfirmed]. Call it when no peer of the last run counts any more. The next step shows the result.
func (m *Machine) Confirm() { m.past.isUnconfirmed, m.past.isHeld = false, false }

// IsOutsider reports whether a member lacks the data of the cluster to which the node is returning.
func (m *Machine) IsOutsider(r *Report) bool {
	isOtherCluster := m.past.lineage.Known() && r.Lineage.Known() && !r.Lineage.continues(m.past.lineage)
	return r.Data != Loaded || isOtherCluster
}

// hasWitness reports whether a witness is among the live members. Once the node has synced, any member but a former peer may
// have its data from the node.
func (m *Machine) hasWitness(s *Sight) bool {
	if !m.past.isUnconfirmed {
		return false
	}
	hadOwnData := func(o Member) bool { return !o.Outsider }
	return s.HasFormerPeer || (!m.HasSynced() && s.has(hadOwnData))
}

// unconfirmed returns the error of a node that waits for a witness.
func unconfirmed(shows Shows, patient bool) Error {
	if patient {
		return Error{Cause: ErrUnconfirmed, Shows: shows}
	}
	return Error{Cause: ErrUnconfirmed, Shows: Everything, Stuck: true}
}
