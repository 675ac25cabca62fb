// Package hearsay embeds a gossip node in a Go program. The nodes of a cluster tell each other
// which members are alive, what each member publishes about itself, and what all of them share.
// There is no server.
//
// # What most programs need
//
// A [Node] has many methods, but these cover the usual tasks.
//
// To start and stop:
//
//   - [Start] makes a node from a [Config], such as [LAN] returns. Set its seeds, at which the node finds
//     the cluster, and its ring, which holds the cluster's key ([seal.LoadRing]).
//   - [Node.WaitReady] waits until the node has the data of its cluster, or has no seed that exists. Call
//     it before you read.
//   - [Node.Shutdown] leaves the cluster and stops the node.
//
// To know the members:
//
//   - [Node.LiveMembers] lists those to send requests to.
//   - [Node.Members] lists all, including those that are dead or have left.
//   - [Node.HandleEvents] reports when they join, leave, are suspected, recover or die.
//
// To publish something about a member, such as a port:
//
//   - [Node.SetMeta] sets a key of this node's metadata.
//   - [Node.MetaOf] returns the metadata of a member.
//
// To share keys and values that any member may change:
//
//   - [Node.Facts] returns the KV store, whose main methods are [view.Facts.Put], [view.Facts.Get],
//     [view.Facts.Delete] and [view.Facts.Handle].
//   - [view.Facts.Confirm] waits until all live members show a write.
//   - [Node.WaitReplicated] waits until members and their disks have a write, and [Node.Sync] until this node's disk has it.
//   - [Node.Freshness] says how old this node's copy may be.
//
// To send messages:
//
//   - [Node.Broadcast] sends a message to all members, and [Node.Send] to one.
//   - [Node.Handle] receives messages.
//   - [Node.Query] asks members a question, and [Node.HandleQueries] answers it.
//
// # The other methods
//
// Some offer the same in another form: [Node.Events], [Node.Messages] and [Node.Questions] return
// sequences in place of calling a handler, and [AnyNode] has the forms that also run in the simulator.
// Some help to find faults, such as [Node.Explain], [Node.Lag] and [Node.Stats]. [Node.Report] tells
// the node how requests to a member went, and [Node.RTT] says which members are near.
//
// Methods that exist for the agent or for package rotation say so in their first sentence. You can
// skip them.
//
// # Metadata, facts or messages
//
// Use metadata for what is true while its owner lives, such as the port of a service. Use facts for
// what stays true without their writer, such as a setting. A member that joins later gets both.
// Use messages for events. A member that missed a recent message gets it from others, but a member
// that joins later does not.
//
// # Storage
//
// By default a node keeps everything in memory, and is a new member after a restart. With
// [Config.DataDir] it keeps its identity, its peers and the facts on disk, and returns as the same
// member. [Node.Sync] waits until the facts are on disk, and [Node.WaitReplicated] until other
// members have a write. Metadata is not stored: the program sets it at each start ([Config.Meta]).
//
// # Consistency
//
// The views of different nodes agree eventually: on a quiet LAN within a second or two, and
// usually within seconds after a partition has ended. Gossip gives no consensus, so there are no locks,
// no leader election and no compare-and-swap ([ErrConsensus]).
//
// # Security
//
// A node needs a ring ([seal.NewRing]), which holds the ID of the cluster and a shared key. The
// key encrypts and authenticates all traffic. A node drops and counts traffic from another ring.
// Without a ring Start returns an error, unless [Config.Insecure] is set.
//
// A node signs its record and its metadata with a key of its own ([Config.Identity]), so no
// other member can forge them. Messages and queries are not signed: a signature for each would
// cost more than all other work on it. So a member could change those that it forwards.
//
// # Implementation
//
// Most types here are aliases of those in package view, which the simulator shares. The comment of
// each alias repeats its fields and methods, and links to the methods. So "go doc hearsay.Facts" shows
// a whole type. That command finds no single method of an alias, so ask it for "view.Facts.Put".
//
// Package core is the protocol, a state machine without I/O. One goroutine drives it, and waits
// only for [Config.Logger] and, up to 20 ms, for [Config.Admit]. Readers of members and facts use
// snapshots, without that goroutine and without a lock. Each subscriber has its own queue. A slow
// subscriber loses events and gets a marker in their place; it never blocks the node. Every drop
// is counted with its reason ([Stats.Drops]).
//
// The protocol measures time by the monotonic clock, from the start of the node. The wall clock
// dates events and facts, and facts expire by it. On Linux the monotonic clock stops while the
// machine is suspended. A node that wakes then continues where it was, and learns from the
// others that it was missed.
package hearsay
