package host

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// proofPatience is how long after a member's death the proof of its crash may still come.
const proofPatience = 5 * time.Second

// fateOf tells what has become of a member that is not reachable. It may be called under the lock of a shard.
//
// A node that has lost most of its cluster takes a minute to declare anybody dead, and only then tells a crash from a partition. Calls
// should wait that long only if a crash is likely, which is so if the member's host has refused the map's last connection.
func (h *Host) fateOf(id member.NodeID) replication.Fate {
	m, isListed := h.node.LookupID(id)
	hasRefused := slices.Contains(h.view.Load().Refusing, id)
	isProofDue := m.State == member.Suspect || time.Since(m.Since) < proofPatience
	switch {
	case !isListed:
		return replication.Silent
	case m.State == member.Alive: // it has closed the map, or has restarted
		return replication.Stopped
	case m.State == member.Left, m.Crashed:
		return replication.Stopped
	case m.State == member.Suspect && !m.Unreachable: // the failure detector decides within seconds
		return replication.Undecided
	case hasRefused && isProofDue:
		return replication.Undecided
	}
	return replication.Silent
}
