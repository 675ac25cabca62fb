package driver

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// MetaOf returns a copy of what a member publishes, or of what it published when it was last
// heard of.
func (l *Loop) MetaOf(id member.NodeID) map[string][]byte {
	all := make(map[string][]byte, l.Machine.MetaCount(id))
	l.Machine.EachMeta(id, func(key string, value []byte) { all[key] = slices.Clone(value) })
	return all
}
