// Package check checks the invariants of a simulated cluster while it runs.
//
// A [Checker] is a [sim.Watcher]. It does not know how the protocol works, only the rules for its
// outputs. Its checks take constant time per event, so that they are always on:
//
//	M1  no node lists a member with an epoch and incarnation that the member never
//	    had; a node's own never go back, not even over restarts
//	M2  a member's view of another follows its events: the last one is the view
//	M3  events about a member come in a valid order
//	M4  a member that is dead or has left comes back only in a later life
//	M5  no payload exceeds its lane's bound
//	F1  a suspicion lasts for its minimum before it becomes a verdict
//	F2  without any fault nobody is suspected
//	F3  accusations by members that are dead or have left count for nothing
//	X1  nothing panics (the runner's to catch; see [Checker.Panicked])
//	X5  no node acts without end at one instant
//
// The first violation is kept with its time and node; the runner ends the run.
package check
