// Package replication is the protocol that keeps the copies of one shard: primary-backup replication, in which a new primary first
// collects promises and copies from all reachable members. Users read *owner* for the primary.
//
// It is a state machine. It starts no goroutine, takes no lock, reads no clock and draws no random number. Package host drives it with
// real members and disks, and the tests drive it with seeded schedules. The files in testdata show the main exchanges message by message.
//
//	env.go      what the machine needs of its driver
//	view.go     the members at one moment
//	shard.go    what every member keeps of a shard
//	primary.go  the primary's changes, and its choice of followers
//	call.go     reads and writes, and the responses that wait for a commit
//	commit.go   when a change is committed
//	progress.go what the primary knows of one follower
//	durable.go  what it knows of one disk
//	follow.go   the follower's side
//	claim.go    how a member becomes the primary
//	verdict.go  whether the copies that a claim has found are complete
//	vanish.go   whether they are, when the primary and a follower have vanished together
//	cache.go    when a claimant empties a shard of a cache
//	ledger.go   which other members have files, and which of them may have more
//	release.go  when a member may discard its copy
//
// # Terms
//
// A *run* of a member lasts from Open to Close or to a crash, and has a random number. A *layout* assigns each shard its *homes*: a
// primary and some followers. Each member derives the layout from the members that it can reach, so two members may disagree for a while.
// A *stand-in* is an additional follower, which takes the place of one that is restarting, or whose disk is bad or short of space.
//
// Each change has a *dot*, which consists of a *writer* and that writer's next number. A copy has a *vector* of the dots that it has seen.
// Only one member at a time may use a writer, and it passes that right to the next primary. A vector therefore grows by one entry only
// when a primary is lost. The number of a change of the present writer is its *index*.
//
// A copy is *complete* if it descends from the shard's beginning, so that a key which it lacks does not exist. A complete copy is *live*
// if it has been served in its member's present run. One that has only been read from the disk is *saved*, and may be outdated.
//
// A *holder* is the files of one member, and is known by their random number, the *disk* of its status. Beside each copy, a disk has a
// *note* that lists the holders which may have a later state. After a restart, the member does not serve its copy without asking them.
//
// # Claims
//
// Before a member serves a shard, it claims the shard from all reachable members, under a new *term*. Each of them promises to refuse
// earlier terms, steps down if it was the primary, and returns its vector. The claimant joins every copy that has something new. If one
// member refuses or fails, the claim starts again. If no copy is known to be complete, the claimant serves the shard only when the absent
// members can have nothing more.
//
// # When a write is acknowledged
//
// The primary brings each follower to its own state, and then sends it every change in order. A copy thus always holds a state that
// a primary once had. A change passes through three stages:
//
//  1. It is *proposed* when the primary has applied it to its own copy in memory.
//  2. It is *replicated* when a follower has it in memory, too. Followers that are still joining do not count, and if no follower
//     counts, the primary is enough. If some followers are in other zones, it must be one of those, unless all of them need snapshots.
//  3. It is *committed* when it is replicated and has been synced to two disks of the shard's members, or to all that they have.
//
// A write is acknowledged when it is committed, and so is its retry. A read waits until the last change of its key is committed.
// [Primary.quorum] and [Primary.durableIndex] have the exceptions for pairs, for stopping members and for disks that do not work.
//
// One shortcut saves a round trip in a map without disks. If the caller's own member is the follower that replicates the change, the
// primary responds at once, and that member holds the response back until its copy has the change; see [Shard.Await].
//
// # Why the guarantees hold
//
// The numbers are those of package shard, which states each guarantee exactly.
//
//  1. A write returns when two members and two disks have it. The primary waits for a follower and for two disks. A running member gives
//     a copy up only for one that includes it, or when the primary and all followers have its changes. Followers are chosen among
//     reachable members, whether or not reads occur.
//  2. No acknowledged write is dropped silently. A value disappears only through a change by a primary that had the same write, and a
//     join keeps all others. A key has two values only if the primary that wrote each had not seen the other. A damaged copy is never
//     joined.
//  3. Calls are linearizable while no running member is suspected. Every running member with data is known to all and reachable, so a
//     claim stops the previous primary, or finds it crashed and stops its followers from accepting what is still in flight. Primaries
//     therefore serve one after another. Every response rests on a state that two members had, one of which survives and answers the
//     claim. The next primary thus continues the same history, with its deduplication records, and each call takes effect at the moment
//     when a primary executes it. While it serves, a primary logs a change only when a follower has it, so it rarely brings anything new
//     when it returns from a crash.
//  4. An unreachable key is not reported as missing. A copy is complete only if it includes a complete copy of a running member, if it
//     includes all copies on disks that package holders asks for, or if a claim has found none while no member was absent. No call is
//     served from any other copy. Nor is a complete copy served if the primary and a follower have both stopped with disks that may have
//     later writes.
//  5. A deleted key stays gone. A vector never forgets a dot. Expiry is a deletion by the primary, so a later primary's clock cannot undo
//     it. A caller sends the newest state that it has seen with each deletion, and the primary refuses if it lacks that.
//  6. A write that does not fit changes nothing. The driver checks the limits of memory before it proposes a change.
//  7. After a stop of all, a key is unavailable until enough disks are back. Each disk lists the members that may have a later state,
//     before those can acknowledge a write without it; see package holders.
//
// Sources: Oki and Liskov, Viewstamped Replication, PODC 1988; DeCandia et al., Dynamo, SOSP 2007.
package replication
