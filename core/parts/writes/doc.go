// Package writes broadcasts the new writes of this node, of shared facts and of metadata, to all members.
//
// They travel like messages of applications: as fast, and in one copy to each member. They have a broadcast
// machine of their own, so that they do not push messages out of its window, and do not share their numbers. In a
// packet they follow the mark write-broadcasts. Members that miss a write find that out by comparing roots,
// so writes are kept for repair only for seconds.
//
//   - writes.go: the broadcast machine, and what arrives through it;
//   - internal/sender: the flow control for shared facts (KV writes), with the backlog, the send window, its probes and
//     the bypass. Its package comment maps its files and their invariants;
//   - shared.go: what the sender is told about the network, and the encoding of its batches;
//   - metadata.go: when a write of metadata joins a batch, and when that batch is published;
//   - batch.go: the buffer of a batch, and the length of the pause between batches;
//   - stop.go: what a node still sends when it is closed;
//   - verify.go: the proof that the writes were new to the members, and no repeats after a memory snapshot.
//
// Receipts tell the writer of a shared fact how many members have it; package confirm keeps track of that.
package writes
