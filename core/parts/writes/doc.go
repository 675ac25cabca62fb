// Package writes broadcasts the new writes of this node, of shared facts and of metadata, to all members.
//
// They travel like messages of applications: as fast, and in one copy to each member. They have a broadcast
// machine of their own, so that they do not push messages out of its window, and do not share their numbers. In a
// packet they follow the mark write-broadcasts. Members that miss a write find that out by comparing roots,
// so writes are kept for repair only for seconds.
//
//   - writes.go: the broadcast machine, and what arrives through it;
//   - batch.go: writes that share a broadcast, and the pace of those;
//   - shared.go, metadata.go: when a write of either kind joins a batch, and when that is published;
//   - backlog.go, window.go: the writes of shared facts that wait, and how many bytes of them may be unconfirmed;
//   - headroom.go: the test for a wide link, on which the window does not bind;
//   - bypass.go: the small writes that overtake a long backlog;
//   - mintrip.go, stall.go: the tests for a delay that a smaller window would not shorten;
//   - stop.go: what a node still sends when it is closed;
//   - verify.go: the proof that the writes were new to the members, and no repeats after a memory snapshot.
//
// Receipts tell the writer of a shared fact how many members have it; package confirm keeps track of that.
package writes
