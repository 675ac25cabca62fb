// Package congestion decides how much a node may send when its peers answer late.
//
// Resends, pulls, extra pings and new connections make a node fast when a packet is lost. When the packets
// only wait in a queue, the same work makes the queue longer, and can keep it full after its cause is gone.
// So all parts of a node tell one [Control] what they have measured, and ask it before they add work:
//
//   - roundtrip.go: a smoothed round trip, which other packages use too.
//   - path.go: the round trips to each peer. A peer is late if it takes much longer than it once did.
//     Only silence backs off resends.
//   - queue.go: if all peers are late, a queue stands. The window for new messages then shrinks. If
//     that lasts for a probe period, the node is overloaded, and falls back to plain gossip.
//   - learn.go and trial.go: a delay that lasts becomes the usual one, and whether the window may then grow.
//   - burst.go, wait.go and backlog.go: three queues that make no datagram late, or not yet. They are a short
//     one before the link, the one before this node's CPU, and the buffers of streams.
//   - pause.go: the seconds after this node was not running.
//   - slow.go: a peer that keeps this node waiting while the others do not.
//   - budget.go: extra work is paid from one budget, which prompt answers refill.
//
// The other parts ask for these signs, from the weakest to the strongest:
//
//	QueueDelay  input or answers lately wait    a probe waits longer before it asks helpers and opens a connection
//	Wary        overloaded in the last 30 s     probes open no connections, and cleanup waits
//	Thrifty     a queue stands                  extra work has the pace of plain gossip, and paths are not judged
//	Overloaded  all answers are late            the same, and a missing answer accuses nobody
//
// The first ping of a probe, acks, refutations and rumors have a fixed pace of their own, and never wait for this package. Nor
// do the first copies of chunks, which go by TCP. docs/internals/adr/0029-congestion.md has the reasons.
package congestion
