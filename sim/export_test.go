package sim

import (
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/member"
)

// Rollback is [Cluster.Rollback].
func (l *Lab) Rollback(i int, starts member.Epoch) { l.cluster.Rollback(i, starts) }

// FactBytes returns the size of the keys and values of a node, with tombstones and expired values.
func (n *Node) FactBytes() int { return n.machine.SharedStats().Bytes }

// MachineOf returns the machine of a running node.
func (l *Lab) MachineOf(node int) *core.Machine { return l.cluster.Machine(node) }

// Discard frees the last run of a node that is down.
func (l *Lab) Discard(node int) { l.nodes[node], l.cluster.nodes[node].app = nil, nil }

// Step is [Cluster.Step].
func (l *Lab) Step(node int, in core.Input) { l.cluster.Step(node, in) }
