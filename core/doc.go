// Package core is the protocol of one node as a state machine. It decides who is a member,
// spreads what members publish, and delivers messages. A driver does all that through
// [Machine.Step].
//
// It performs no I/O and starts no goroutine. A driver tells it what arrived
// and what time it is, sends the packets that it asks for, and calls again at
// [Machine.Deadline]. The same code runs over sockets and in the simulator.
// So nothing in it may depend on a clock, on the order of a map, on floating
// point or on a random generator of its own.
//
//		          Receive, Tick, commands
//		                    │
//		    ┌───────────────▼────────────────┐
//		    │            Machine             │
//		    │ swim rumor  metadata broadcast │   these do not know each other;
//		    │ facts  coordinate  opinion     │   the machine connects them
//		    └───────────────┬────────────────┘
//		                    ▼
//		            packets, events
//
//	  - core/swim decides which members are alive: probes, suspicion, refutation, healing.
//	  - core/rumor chooses the changes that ride on the next packet.
//	  - core/metadata holds metadata: what each member publishes about itself.
//	  - core/facts holds facts, which all members may write.
//	  - core/copies gets writes of facts onto the disks of members.
//	  - core/broadcast carries messages and queries to all members, and repairs losses.
//	  - core/coordinate estimates round-trip times between members.
//	  - core/opinion collects what applications report about members.
//	  - core/route sends each payload over a lane that works.
//	  - core/catchup decides when the node has its cluster's data.
//	  - core/freshness keeps the evidence for the age of the data.
//
// This package connects them. A step begins in machine.go, or for a packet in receive.go, and
// ends in finish.go, where each part learns what the others have found out. The parts are
//
//   - joins.go: asks a contact for all it knows, when this node starts.
//     newcomers.go keeps up to date the nodes that join through this one, when hundreds do so at once, or
//     refers them to others. signatures.go obtains the signatures of whole states of metadata.
//   - gossip.go: pushes rumors, and fills packets with them.
//   - sync.go: decides when to compare members and metadata with a peer (anti-entropy).
//     reconcile.go finds the differences, and reply.go writes answers of any size, in batches.
//   - metasync.go: takes metadata of members, and asks for what is missing. introduce.go sends
//     it along with the record of its member.
//   - write_broadcasts.go: sends new writes of shared facts and metadata to all members, and
//     meta_broadcasts.go only the newest of the latter; coverage.go and inquiry.go find out which members have them.
//     replicate.go connects them to core/copies.
//   - admission.go: keeps nodes out that the application rejects, and obsolete.go those whose release is too old.
//   - strangers.go: asks for the record of a node that sends messages and is not known here.
//   - zones.go: knows the zone of each member, for the choice of helpers and witnesses.
//   - clocks.go: compares wall clocks.
//   - routes.go: tells core/route of signs of trouble, and unwraps what came another way.
//   - compare.go: turns the answers of peers into evidence; freshness.go gives core/freshness the rest.
//
// packets.go makes the packets of a step, and coordinates.go adds the coordinate of this node to
// acks. members.go gives core/broadcast, core/facts and core/opinion what they need of the member
// table.
//
// Drivers use the types of config.go, input.go and output.go. read.go has what they may read between
// two steps, and lag.go says how far this node and others are behind each other with shared facts.
//
// Small packages serve all of them:
//
//   - core/effect: the packets, rumors and events that they ask for.
//   - core/agreement: when to compare what two peers know, and when all members agree.
//   - core/census: which members count, and whether this node is on the smaller side of a partition.
//   - core/congestion: the round trips to peers, and what a node may send when they are late.
//   - core/draw: random choices that are the same in every release of Go.
//   - core/internal/flow: flow control for large answers of anti-entropy.
//   - core/roundtrip: a smoothed round trip.
//   - core/sketch: the difference of two sets, at a cost that follows the difference.
//   - core/sorted: an ordered map with cheap snapshots.
//
// The best way in is core/testdata: each file is a conversation between a few
// nodes, in the order it happens, with the section of the paper it follows.
//
// Programs do not import this package: its API may change at any time. They use the root package,
// or the simulator.
package core
