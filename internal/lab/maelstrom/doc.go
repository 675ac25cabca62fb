// Package maelstrom runs nodes that exchange lines of JSON, puts load and faults on them,
// and reports what they lost. It has the protocol, the workloads, the counting and the set-full
// checker of Maelstrom (jepsen-io/maelstrom), written anew in Go so that a test needs no Java.
//
// [Simulate] drives nodes of the same process through the small interface [Node] in virtual
// time: a minute takes some milliseconds, and a random seed replays. Everything that happens is an
// event of one loop, so no locks are needed.
//
// Three checks go beyond the original. These are faults, too: an element that appears twice
// in one read, one that was never added, and one that was known and is missing on some node
// at the end. If a node of [Simulate] is a [Witness], the time until the last node has an
// element is also measured. The original knows only what clients happen to read, and misses
// the slowest nodes.
package maelstrom
