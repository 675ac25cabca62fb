// Package congestion decides how much a node may send when its peers answer late.
//
// Resends, pulls, extra pings and new connections make a node fast when a packet is lost. When the packets
// only wait in a queue, the same work makes the queue longer, and can keep it full after its cause is gone.
// So all parts of a node tell one [Control] what they have measured, and ask it before they add work.
//
// A delay alone stops only optional work. Messages slow down on a deficit: less comes out of the network than goes in.
// A queue before the CPU of this node needs no such proof, and takes seven eighths of their window or more.
// The [State] is the last row whose condition has begun and not ended:
//
//	state       begins when                                 ends when
//	Open        the node starts
//	Recovery    Delayed ends, or a pause                    30 periods have passed, or 3 after a pause
//	Delayed     all answers were late for a period          one is prompt, or the delay is adopted
//	Congested   a deficit has cut the window to a 16th      it has grown again: answers are prompt, or a drain acquits
//	            frames wait on all streams                  they no longer do
//	Overloaded  Delayed, with evidence of a deficit         that is 3 periods and a round trip old
//	Starved     the node was paused, or lacks CPU time      an answer is prompt
//
// A scout that finds the queue gone ends Recovery and Delayed at once, unless there was a deficit.
//
// The files, in reading order:
//
//   - state.go, room.go, window.go and budget.go: what callers ask for.
//   - path.go and queue.go: the round trips to each peer, and whether all are late.
//   - rate.go, load.go, deficit.go and surge.go: the evidence, and the verdict that lets delay steer the window.
//   - drain.go: the test that ends a wrong verdict.
//   - burst.go, wait.go and backlog.go: three queues that make no datagram late, or not yet. They are a short
//     one before the link, the one before this node's CPU, and the buffers of streams.
//   - frames.go: whether a slow frame fills the link of this node, or that of its peer.
//   - pause.go and silence.go: this node was not running, or nothing is answered, and a scout has to find out why.
//   - slow.go: the [Pace] of a peer that keeps this node waiting while the others do not.
//   - roundtrip.go and backoff.go: two formulas, which other packages use too.
//
// The first ping of a probe, acks, refutations and rumors have a fixed pace of their own, and never wait for this package. Nor
// do the first copies of chunks, which go by TCP. docs/internals/design/congestion.md has the reasons.
package congestion
