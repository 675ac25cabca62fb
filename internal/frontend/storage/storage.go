// Package storage lets the swarm keep the shared facts of simulated nodes, in the place of the simulator's simple disks.
// That is no part of the API of package sim.
package storage

import "github.com/hearsay-gossip/hearsay/internal/core/facts"

// Keeper is a sim.Watcher that stores the shared facts of all nodes.
type Keeper interface {
	// FactLimits returns the limits of each node's store. Zero fields have defaults.
	FactLimits() facts.Limits
	// Save is called for core.Output.Save. The node must get a core.Saved later, unless it ends first.
	Save(node int)
}
