// Package driver runs a [core.Machine] over a transport, in real time. The root package is the API
// in front of it.
//
// A [Driver] has the sockets and three goroutines. One of them is the [Loop], which owns the
// machine. The second receives and opens datagrams, and the third accepts streams, which carry what
// is too large for a datagram:
//
//	 sockets            goroutines                      the API
//
//	datagrams ── receive, open ──┐
//	                             ├─► loop ───► snapshots ► Members, Facts
//	streams ───── accept, read ──┘   │ ▲ │
//	                                 │ │ └───► queues ───► Events, Messages …
//	datagrams ◄─ seal, send ─────────┤ │
//	streams ◄─── write ◄── queues ◄──┘ └────── commands ◄─ Do, Read, Write
//
// The loop never waits for the others. Methods of Driver are safe for concurrent use. A Loop may be
// used only within a function that was passed to [Driver.Do], [Driver.Read] or [Driver.Write].
//
// Read the files in this order:
//
//	start.go               how a driver is put together
//	driver.go              commands to the loop, and the end of a node
//	loop.go                the loop, and what its parts share
//	datagrams.go           the way of a datagram in and out
//	events.go              which part gets which event of the machine
//
// Each other file covers one topic, such as joining or queries. A part is a field of Loop that keeps
// the state of one topic.
package driver
