package services

import (
	"cmp"

	"github.com/hearsay-gossip/hearsay/member"
)

// InMaintenance returns the reason of each member whose node is in maintenance mode. No reason is empty.
func (r *reader) InMaintenance() map[member.NodeID]string {
	reasons := make(map[member.NodeID]string)
	for _, h := range r.hosts.sorted() {
		for _, k := range h.checksOf("") {
			if k.ID == nodeMaintenance && !h.node.Member.IsZero() {
				reasons[h.node.Member] = cmp.Or(k.Notes, defaultNodeReason)
			}
		}
	}
	return reasons
}
