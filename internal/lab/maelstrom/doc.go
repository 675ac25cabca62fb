// Package maelstrom runs node programs that exchange lines of JSON, puts load and faults on them,
// and reports what they lost. It has the protocol, the workloads, the counting and the set-full
// checker of Maelstrom (jepsen-io/maelstrom), written anew in Go so that a test needs no Java.
//
// [Simulate] drives nodes of the same process through the small interface [Node] in virtual
// time: a minute takes some milliseconds, and a random seed replays. [Execute] starts a
// program per node and talks to it over its standard input and output in real time, as the
// original does.
//
// Both are one event loop with two clocks. Everything that happens is an event of the loop
// – a line that is due, a client's next request, a cut – so that no locks are needed.
//
// Three checks go beyond the original. These are faults, too: an element that appears twice
// in one read, one that was never added, and one that was known and is missing on some node
// at the end. If a node of [Simulate] is a [Witness], the time until the last node has an
// element is also measured. The original knows only what clients happen to read, and misses
// the slowest nodes.
package maelstrom
