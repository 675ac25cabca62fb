// Package view has the types and errors through which applications see a cluster. Nodes of the
// root package and nodes of the simulator return the same types, so code written for one works
// with the other.
//
// Applications use them by the names that the root package and package sim give them:
// hearsay.Member is view.Member. [Lens], [Guard] and [Journal] are for the two programs that
// drive a core.Machine, the node and the simulator.
package view
