package sim

import "github.com/hearsay-gossip/hearsay/member"

// Rollback is [Cluster.Rollback].
func (l *Lab) Rollback(i int, starts member.Epoch) { l.cluster.Rollback(i, starts) }

// FactBytes returns the size of the keys and values of a node, with tombstones and expired values.
func (n *Node) FactBytes() int { return n.machine.SharedStats().Bytes }
